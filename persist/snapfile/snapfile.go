// Package snapfile (not meant for users) implements core.Snapshots with files on a vfs.FS.
//
// A body is written to a temporary file, which is renamed after it was synced. So a file with the
// name of a snapshot is always complete. Each block of the body has a checksum, so that random
// reads detect damage, too. format.go has the format.
package snapfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/change"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Directory is a directory of snapshots.
type Directory struct {
	fs  vfs.FS
	dir string

	known catalog
}

var _ core.Snapshots = (*Directory)(nil)

// Open opens a directory of snapshots, and creates it if needed. It removes unfinished files.
func Open(fsys vfs.FS, dir string) (*Directory, error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	names, err := fsys.List(dir)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	for _, name := range names {
		of, unfinished := strings.CutSuffix(name, temporary)
		if _, ok := parseName(of); ok && unfinished {
			if err := fsys.Remove(filepath.Join(dir, name)); err != nil {
				return nil, fmt.Errorf("remove leftovers of a crash: %w", err)
			}
		}
	}
	if err := fsys.SyncDir(dir); err != nil { // a killed process may have renamed files without a sync
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	return &Directory{fs: fsys, dir: dir, known: catalog{groups: byGroup(names)}}, nil
}

func (d *Directory) path(n name) string { return filepath.Join(d.dir, n.String()) }

// Create implements core.Snapshots.
func (d *Directory) Create(g core.GroupID, at core.Position) (core.SnapshotWriter, error) {
	n := name{g, at}
	f, err := d.fs.Create(d.path(n) + temporary)
	if err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	return newWriter(d, n, f), nil
}

// Open implements core.Snapshots. It checks the length, the head and the foot of the file. Blocks
// of the body are checked when they are read.
func (d *Directory) Open(g core.GroupID, at core.Position) (core.SnapshotReader, error) {
	n := name{g, at}
	f, err := d.fs.Open(d.path(n))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &fs.PathError{Op: "open", Path: d.path(n), Err: core.ErrNoSnapshot}
	}
	if err != nil {
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	r := &reader{file: f, name: n, path: d.path(n)}
	if err := r.open(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return r, nil
}

// List implements core.Snapshots. It reads the directory only for core.DefaultGroup, because a node
// may have a thousand others. For those, changes by another program become visible after that read.
func (d *Directory) List(g core.GroupID) ([]core.Position, error) {
	d.known.mu.Lock()
	defer d.known.mu.Unlock()
	if g == core.DefaultGroup {
		names, err := d.fs.List(d.dir)
		if errors.Is(err, fs.ErrNotExist) {
			clear(d.known.groups)
		}
		if err != nil {
			return nil, fmt.Errorf("list snapshots: %w", err)
		}
		d.known.groups = byGroup(names)
	}
	list := slices.Clone(d.known.groups[g])
	slices.SortFunc(list, change.Compare)
	return list, nil
}

// Retain implements core.Snapshots.
func (d *Directory) Retain(g core.GroupID, keep ...core.Position) error {
	list, err := d.List(g)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(at core.Position) bool { return slices.Contains(keep, at) })
	if len(list) == 0 {
		return nil
	}
	for _, at := range list {
		if err := d.fs.Remove(d.path(name{g, at})); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove snapshot: %w", err)
		}
		d.known.remove(name{g, at})
	}
	if err := syncError(d.fs.SyncDir(d.dir)); err != nil {
		return fmt.Errorf("remove snapshots: %w", err)
	}
	return nil
}

// SetAside appends a suffix to the names of the bodies of a group, so that they no longer count as
// snapshots. After an error, it can be repeated.
func (d *Directory) SetAside(g core.GroupID, suffix string) error {
	list, err := d.List(g)
	if err != nil {
		return err
	}
	for _, at := range list {
		n := name{g, at}
		if err := d.fs.Rename(d.path(n), d.path(n)+suffix); err != nil {
			return fmt.Errorf("set snapshot aside: %w", err)
		}
		d.known.remove(n)
	}
	return d.fs.SyncDir(d.dir)
}

// syncError wraps the error of a sync in core.ErrSync, except that of a full disk. Some file
// systems, such as btrfs and NFS, report a full disk only at the sync. The file is removed then.
func syncError(err error) error {
	if err == nil || vfs.IsFull(err) {
		return err
	}
	return fmt.Errorf("%w: %w", core.ErrSync, err)
}
