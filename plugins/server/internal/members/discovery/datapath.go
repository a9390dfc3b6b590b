package discovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// DirError says that the data path does not fit the configuration.
type DirError struct{ Text string }

// Error returns the text.
func (e *DirError) Error() string { return e.Text }

// directory is a data directory with its identity.
type directory struct {
	path string
	nodedir.Identity
}

// holdings are the data directories in a data path.
type holdings struct {
	current *directory  // nil: the node has no id
	former  []directory // of removed nodes
}

// DirOf returns the directory of a node in a data path.
func DirOf(path string, id core.NodeID) string {
	return filepath.Join(path, fmt.Sprintf("node%d", id))
}

// readHoldings reads the data directories in the data path.
func readHoldings(c *Config) (h holdings, err error) {
	paths, err := dataDirectories(c)
	if err != nil {
		return h, err
	}
	for _, path := range paths {
		switch d, err := readDirectory(c, path); {
		case err != nil:
			return h, err
		case d == nil:
		case d.Removed:
			h.former = append(h.former, *d)
		case h.current != nil:
			return h, &DirError{fmt.Sprintf("%s holds several nodes: node %d in %s, and node %d in %s; "+
				"give each node a data path of its own, or name the directory of this one", c.Path,
				h.current.Node, h.current.path, d.Node, d.path)}
		default:
			h.current = d
		}
	}
	return h, nil
}

// dataDirectories returns the data path itself, which is the directory of a node with a fixed id,
// and otherwise also its subdirectories nodeN.
func dataDirectories(c *Config) ([]string, error) {
	paths := []string{c.Path}
	if c.ID != 0 {
		return paths, nil
	}
	entries, err := os.ReadDir(c.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read data path: %w", err)
	}
	for _, e := range entries {
		number, isNode := strings.CutPrefix(e.Name(), "node")
		if _, err := strconv.ParseUint(number, 10, 64); isNode && err == nil && !e.Type().IsRegular() {
			paths = append(paths, filepath.Join(c.Path, e.Name()))
		}
	}
	return paths, nil
}

// readDirectory returns a data directory, or nil if it holds no data.
func readDirectory(c *Config, path string) (*directory, error) {
	identity, err := nodedir.ReadIdentity(nodedir.Corrected(c.FS), path)
	if err == nil {
		return &directory{path, identity}, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, dir := range []string{filepath.Join(path, c.Store), nodedir.Snapshots(path)} {
		if hasData, err := nodedir.HasFiles(c.FS, dir); err != nil {
			return nil, err
		} else if hasData {
			return nil, &core.CorruptError{
				Path: filepath.Join(path, nodedir.IdentityName), Offset: -1,
				Err: fmt.Errorf("the file is missing, but there is data in %s. Restore the file or, if "+
					"other nodes have the data, move %s away", dir, path),
			}
		}
	}
	return nil, nil
}

// isForming reports whether the cluster of a directory serves only with three voters. A recovery
// ends that, but one by version 0.7 has kept the mark.
func (d *directory) isForming(fsys vfs.FS) bool {
	if !d.Forming {
		return false
	}
	_, err := fsys.Size(filepath.Join(d.path, nodedir.AuditName))
	return d.After == 0 || err != nil
}

// write makes the identity of a directory durable.
func (d *directory) write(fsys vfs.FS) error {
	if err := fsys.MkdirAll(d.path); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := nodedir.Lock(fsys, d.path)
	if err != nil {
		return err
	}
	return errors.Join(d.Identity.Write(fsys, d.path), lock.Close())
}

// checkFixedID returns an error if the node would need a new id, but has a fixed one.
func (h holdings) checkFixedID(c *Config) error {
	if c.ID == 0 || len(h.former) == 0 {
		return nil
	}
	return &DirError{fmt.Sprintf("node %d in %s was removed from its cluster, and an id is never "+
		"used again; start it without an id, and it joins under a new one", h.former[0].Node, c.Path)}
}

// hasData reports whether the node has or had an id.
func (h holdings) hasData() bool { return h.current != nil || len(h.former) > 0 }

// highestFormer returns the highest id of a removed node; zero: there is none.
func (h holdings) highestFormer() (id core.NodeID) {
	for i := range h.former {
		id = max(id, h.former[i].Node)
	}
	return id
}
