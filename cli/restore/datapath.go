package restore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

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
			return nil, exit.Usagef("%s holds node %d; stop that node, and move the directory out of the "+
				"data path first", dir, owner.Node)
		}
	}
	lock, err := nodedir.LockFile(fsys, filepath.Join(path, nodedir.PathLockName))
	if errors.Is(err, vfs.ErrLocked) {
		err = exit.Usagef("%s is in use: stop the node first", path)
	}
	return lock, err
}
