package nodedir

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/tidelock-raft/tidelock/core"
)

// ErrDirectory is the cause of a CorruptError for a directory where a file is expected.
var ErrDirectory = errors.New("is a directory, want a file")

// corrupt is a core.ErrCorrupt whose text needs no prefix.
type corrupt struct{ error }

func (corrupt) Is(target error) bool { return target == core.ErrCorrupt }
func (c corrupt) Unwrap() error      { return c.error }

// Corrupt returns err with its text unchanged, as a core.ErrCorrupt. The text should name the path
// of the data, because Damaged adds none.
func Corrupt(err error) error { return corrupt{err} }

// Damaged converts an error about the data below dir to a *core.CorruptError with a path, if it is
// damage: a directory has the name of a file, a snapshot that the log refers to is missing, or the
// part that found the damage does not know the path of its data.
func Damaged(err error, dir string) error {
	var at *core.CorruptError
	if err == nil || errors.As(err, &at) {
		return err
	}
	_, named := errors.AsType[corrupt](err)
	var access *fs.PathError
	var renamed *os.LinkError
	switch {
	case errors.Is(err, syscall.EISDIR) && errors.As(err, &access):
		return &core.CorruptError{Path: access.Path, Offset: -1, Err: ErrDirectory}
	case errors.As(err, &renamed) && IsDirectory(renamed.New):
		return &core.CorruptError{Path: renamed.New, Offset: -1, Err: ErrDirectory}
	case errors.Is(err, core.ErrNoSnapshot) && errors.As(err, &access):
		return &core.CorruptError{Path: access.Path, Offset: -1, Err: access.Err}
	case errors.Is(err, core.ErrNoSnapshot):
		return &core.CorruptError{Path: Snapshots(dir), Offset: -1, Err: err}
	case errors.Is(err, core.ErrCorrupt) && !named:
		return &core.CorruptError{Path: dir, Offset: -1, Err: err}
	}
	return err
}

// IsDirectory reports whether a path is a directory.
func IsDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
