package records

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// heldFiles are the files and directories that a running node relies on, by path. They stay open,
// so that no other file can get their inode number.
type heldFiles map[string]*os.File

// open opens a path, and closes the file that was opened there before.
func (h heldFiles) open(path string) error {
	file, err := vfs.OpenShared(path)
	if err != nil {
		return err
	}
	if old := h[path]; old != nil {
		_ = old.Close() // it was only held
	}
	h[path] = file
	return nil
}

// check checks that each path still leads to the same file. A link to a directory that was moved
// does; a directory with a new mount does not. Errors: core.ErrCorrupt; after any other error, the
// result is unknown.
func (h heldFiles) check() error {
	for path, file := range h {
		was, err := file.Stat()
		if err != nil {
			return fmt.Errorf("check %s: %w", path, err)
		}
		if err := checkFile(path, was); err != nil {
			return err
		}
	}
	return nil
}

// checkFile checks that a path leads to a file: to was, unless that is nil. Errors: as
// heldFiles.check.
func checkFile(path string, was os.FileInfo) error {
	is, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return removed(path + " is gone")
	case err != nil:
		return fmt.Errorf("check %s: %w", path, err)
	case was != nil && !os.SameFile(was, is):
		return removed(path + " was replaced")
	}
	return nil
}

func removed(how string) error {
	err := nodedir.Corrupt(fmt.Errorf("the data directory, or a part of it, was removed or replaced "+
		"while the node ran: %s. Writes would be lost, so the node has stopped: bring the directory "+
		"back, then start the node", how))
	return removal{err, how}
}

// close closes all files.
func (h heldFiles) close() {
	for path, file := range h {
		_ = file.Close() // it was only held
		delete(h, path)
	}
}
