package nodedir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// UnrestoredName is the file with the names of the machines that the backup of a restored directory
// has, and that the new cluster has not had yet, one on each line. It is only a reminder, which an
// operator may edit or delete. Earlier versions ignore it.
const UnrestoredName = "unrestored.txt"

// maxUnrestoredFile is the maximum size of UnrestoredName, in bytes.
const maxUnrestoredFile = 1 << 20

// ReadUnrestored returns the names in UnrestoredName; none if the file is missing.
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
