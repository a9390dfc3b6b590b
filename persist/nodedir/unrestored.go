package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// UnrestoredName is the file with corrections to directory.Directory.Unrestored, one on each line:
// the name of a machine that the restored cluster lacks too, or DroppedPrefix and the name of one
// that it does not have to wait for. A line of MomentNote says to which time the cluster was
// restored. Versions before 0.8 list all unrestored machines only here, and discard the other
// lines. An operator may edit or delete the file.
const UnrestoredName = "unrestored.txt"

// DroppedPrefix precedes the name of a machine that was dropped after the backup of the default
// machine.
const DroppedPrefix = "-"

// momentPrefix precedes the time in a line of MomentNote.
const momentPrefix = "@"

// MomentNote returns the line for a restore to a time.
func MomentNote(at time.Time) string { return momentPrefix + at.UTC().Format(time.RFC3339Nano) }

// MomentIn returns the time of the first line of MomentNote, or the zero time.
func MomentIn(lines ...string) time.Time {
	for _, line := range lines {
		if at, err := time.Parse(momentPrefix+time.RFC3339Nano, line); err == nil {
			return at
		}
	}
	return time.Time{}
}

// maxUnrestoredFile is the maximum size of UnrestoredName, in bytes.
const maxUnrestoredFile = 1 << 20

// ReadUnrestored returns the lines of UnrestoredName; none if the file is missing.
func ReadUnrestored(fsys vfs.FS, dir string) ([]string, error) {
	path := filepath.Join(dir, UnrestoredName)
	content, err := vfs.ReadFile(fsys, path, maxUnrestoredFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return strings.Fields(string(content)), nil
}

// WriteUnrestored replaces UnrestoredName. Without names, it removes the file.
func WriteUnrestored(fsys vfs.FS, dir string, names []string) error {
	path := filepath.Join(dir, UnrestoredName)
	if len(names) > 0 {
		return vfs.WriteFile(fsys, path, []byte(strings.Join(names, "\n")+"\n"))
	}
	if err := fsys.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
