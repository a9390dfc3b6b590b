package records

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
)

// OwnerError says that a data directory belongs to a node with another configuration.
type OwnerError struct {
	Field string // of server.Config: ID, Cluster, Store or Dir
	Text  string
}

// Error returns the text.
func (e *OwnerError) Error() string { return e.Text }

func otherOwner(field, format string, args ...any) error {
	return &OwnerError{field, fmt.Sprintf(format, args...)}
}

// claim writes the identity of the node into its data directory, which exists, or checks the one
// that is there. It adds a disk id to that of an earlier version, and ends a move that one has
// left halfway. Errors: *OwnerError if the directory belongs to another node, core.ErrCorrupt if
// the identity is damaged or missing.
func claim(c Config) (nodedir.Identity, error) {
	found, err := nodedir.ReadIdentity(c.FS, c.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return introduce(c)
	}
	if err == nil {
		err = checkOwner(found, c)
	}
	isComplete := found.Disk != 0 && found.MovedTo == ""
	if err != nil || isComplete {
		return found, err
	}
	found.Disk, found.MovedTo = cmp.Or(found.Disk, nodedir.NewDisk()), ""
	return found, found.Write(c.FS, c.Dir)
}

// introduce writes the identity into a directory without data. If there is data but no identity,
// the identity was lost, and the data may be another node's. The parent of the node's directory is
// refused too, because the node would start there without its data.
func introduce(c Config) (nodedir.Identity, error) {
	own := filepath.Join(c.Dir, fmt.Sprintf("node%d", c.Node))
	if _, err := nodedir.ReadIdentity(c.FS, own); err == nil || errors.Is(err, core.ErrCorrupt) {
		return nodedir.Identity{}, otherOwner("Dir", "%s is the parent of the directory of node %d; "+
			"use --data %s", c.Dir, c.Node, quote.Path(own))
	}
	dirs := []string{c.storeDir(), nodedir.Snapshots(c.Dir)}
	for _, p := range plugins.List(plugins.Store) { // another store's, too
		dirs = append(dirs, filepath.Join(c.Dir, p.Name))
	}
	for _, dir := range dirs {
		found, err := nodedir.HasFiles(c.FS, dir)
		if err != nil {
			return nodedir.Identity{}, err
		}
		if found {
			return nodedir.Identity{}, &core.CorruptError{
				Path: filepath.Join(c.Dir, nodedir.IdentityName), Offset: -1,
				Err: fmt.Errorf("the file is missing, but there is data in %s", dir),
			}
		}
	}
	made := nodedir.NewIdentity(c.Node, c.Cluster, c.Store)
	return made, made.Write(c.FS, c.Dir)
}

// checkOwner compares the identity of the directory with the configuration.
func checkOwner(found nodedir.Identity, c Config) error {
	dir := filepath.Clean(c.Dir)
	path := filepath.Join(dir, nodedir.IdentityName)
	switch moved := found.CheckNotMoved(dir); {
	case moved != nil:
		return otherOwner("Dir", "%v", moved)
	case found.Node != c.Node:
		return otherOwner("ID", "%s: the directory belongs to node %d, this is node %d",
			path, found.Node, c.Node)
	case found.Cluster != c.Cluster:
		return otherOwner("Cluster", "%s: the directory belongs to cluster %q, this node to %q",
			path, found.Cluster, c.Cluster)
	case found.Store != c.Store:
		return otherOwner("Store", "%s: the log is kept by store %s, but this node is configured for "+
			"%s; to keep it, add --store %s; to convert it, add --store %s",
			path, found.Store, c.Store, quote.Shell(found.Store), quote.Shell(c.Store))
	}
	return nil
}

// repair corrects flipped bits in the small files.
func repair(c Config) error {
	paths, err := nodedir.Repair(c.FS, c.Dir)
	for _, path := range paths {
		if c.Repaired != nil {
			c.Repaired(path)
		}
	}
	return err
}
