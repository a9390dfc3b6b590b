// Package files writes the files of commands: results that get their name when they are complete,
// and temporary files. Only their owner can read them.
package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// CheckOutput returns an error if a result must not take the name path. Renaming would replace a
// device, a pipe or /dev/stdout instead of writing to it. out is standard output.
func CheckOutput(path string, out io.Writer, force bool) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular() || isOutput(out, info):
		return exit.Usagef("%s is not a regular file, or is standard output; - writes to standard output",
			path)
	case !force:
		return exit.Usagef("%s exists; use --force to replace it", path)
	}
	return nil
}

// isOutput reports whether out writes to a file.
func isOutput(out io.Writer, file fs.FileInfo) bool {
	f, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && os.SameFile(info, file)
}

// Replace replaces the file at path, atomically and durably, by what write writes. After an error,
// the file is as it was.
func Replace(path string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("write %s: %w", path, e.Err)
	} else if err != nil {
		return err
	}
	if err = write(file); err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return vfs.OS().SyncDir(filepath.Dir(path))
}

// Scratch is a temporary file.
type Scratch struct {
	*os.File
	hasName bool
}

// NewScratch creates a temporary file. Where the system allows it, the file has no name, so that it
// does not outlast a process that is killed.
func NewScratch() (Scratch, error) {
	file, err := os.CreateTemp("", "tidelock-*")
	if err != nil {
		return Scratch{}, fmt.Errorf("make temporary file (see TMPDIR): %w", err)
	}
	return Scratch{file, os.Remove(file.Name()) != nil}, nil
}

// Close closes and removes the file.
func (s Scratch) Close() {
	_ = s.File.Close() // the content is not needed
	if s.hasName {
		_ = os.Remove(s.Name())
	}
}

// VerifyBackup is backup.Verify with a step of the meter.
func VerifyBackup(path string, meter *progress.Meter) (backup.Meta, error) {
	file, err := os.Open(path)
	if err != nil {
		return backup.Meta{}, err
	}
	defer file.Close()
	meter.Step("verifying", Size(file), progress.Bytes)
	body, err := backup.NewReader(io.TeeReader(file, meter), path)
	if err != nil {
		return backup.Meta{}, err
	}
	_, err = io.Copy(io.Discard, body)
	return body.Meta(), err
}

// Size returns the size of a stream that is a regular file, and else zero.
func Size(stream any) int64 {
	if f, ok := stream.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size()
		}
	}
	return 0
}
