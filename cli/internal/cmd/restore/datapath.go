package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// A node that was started just before the command has this long to lock its data path.
const (
	startTime  = 2 * time.Second
	startPause = 100 * time.Millisecond
)

// hasNode reports whether a node runs on a data path, or is to continue a restore there. It refuses
// a user other than that of the node, which could not use the files of this process.
func hasNode(ctx context.Context, path string) (bool, error) {
	fsys, name := vfs.OS(), filepath.Join(path, nodedir.PathLockName)
	for began := time.Now(); ; {
		lock, err := openLock(name)
		if lock != nil {
			_ = lock.Close() // nothing was written
		}
		switch {
		case errors.Is(err, vfs.ErrLocked), nodedir.HasRestore(fsys, filepath.Join(path, "node1")):
			return true, checkOwner(name)
		case errors.Is(err, fs.ErrPermission):
			return false, cmp.Or(checkOwner(name), checkOwner(path), err)
		case time.Since(began) >= startTime:
			return false, nil
		}
		if err := sleep.For(ctx, startPause); err != nil {
			return false, err
		}
	}
}

// openLock locks a file, but does not create it.
func openLock(name string) (io.Closer, error) {
	if _, err := os.Stat(name); err != nil {
		return nil, err
	}
	return vfs.OS().Lock(name)
}

// checkOwner returns an error if a file of a node belongs to another user than this process.
func checkOwner(name string) error {
	info, err := os.Stat(name)
	if err != nil || ownerOf(info) == os.Geteuid() {
		return nil
	}
	owner := fmt.Sprint("#", ownerOf(info))
	if u, err := user.LookupId(owner[1:]); err == nil {
		owner = u.Username
	}
	return exit.Usagef("%s belongs to the user %s, whose node could not use the files of this "+
		"command; run it as that user, as by sudo -u %s. If that user cannot read the backup, use "+
		"- <FILE", name, owner, quote.Shell(owner))
}

// lockDataPath locks the data path of a node with discovery. It refuses one that has a node, which
// could not start beside the restored one.
func lockDataPath(path string) (io.Closer, error) {
	fsys := vfs.OS()
	if err := fsys.MkdirAll(path); err != nil {
		return nil, fmt.Errorf("create data path: %w", err)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fmt.Errorf("read data path: %w", err)
	}
	dirs, isNode := []string{path}, regexp.MustCompile(`^node[0-9]+$`).MatchString
	for _, e := range entries {
		if isNode(e.Name()) {
			dirs = append(dirs, filepath.Join(path, e.Name()))
		}
	}
	for _, dir := range dirs {
		if owner, err := nodedir.ReadIdentity(fsys, dir); err == nil && !owner.Removed {
			return nil, exit.Usagef("%s holds node %d. If its cluster is being restored, start that "+
				"node. For a new restore, move the directory out of the data path first", dir, owner.Node)
		}
	}
	lock, err := nodedir.LockFile(fsys, filepath.Join(path, nodedir.PathLockName))
	if errors.Is(err, vfs.ErrLocked) {
		err = exit.Usagef("%s is in use: stop the node first", path)
	}
	return lock, err
}

// missingDirs returns a path and its parents as far as they do not exist, the innermost first.
func missingDirs(path string) (dirs []string) {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		dirs = append(dirs, path)
	}
	return dirs
}

// removeUnused undoes lockDataPath, which has created some directories, if the data path has
// nothing else. A mistyped path may lie within the data path of a waiting node, and that node would
// take the lock for data.
func removeUnused(path string, created []string) {
	entries, err := os.ReadDir(path)
	if err != nil || len(entries) != 1 || entries[0].Name() != nodedir.PathLockName {
		return
	}
	for _, name := range append([]string{filepath.Join(path, nodedir.PathLockName)}, created...) {
		_ = os.Remove(name) // the caller has an error to report
	}
}
