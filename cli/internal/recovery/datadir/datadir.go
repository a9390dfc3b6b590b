// Package datadir reads and changes the data directories of stopped nodes, for the commands that
// inspect, restore, recover and rejoin them.
//
// The running node is in plugins/server. persist/nodedir has the files that both use.
package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Data is an open data directory, for reading. The node cannot start before it is closed. The store
// is a copy, because opening a store may write to it.
type Data struct {
	Node      core.NodeID
	Cluster   string
	Machine   string // empty: not recorded, as by an earlier version
	Store     core.Store
	Snapshots core.Snapshots
	Losses    map[core.GroupID]wal.Loss // see Salvage; nil: the store has opened as it is

	stores  Stores
	dir     string
	disk    core.DiskID
	scratch string // directory of the copy
	lock    io.Closer
}

// Open opens a data directory. Errors: exit.ErrUsage if it is not a data directory, or is that of a
// running node; core.ErrCorrupt. Like a node, it corrects a flipped bit in a small file, but only
// in memory. The end of ctx ends the copying of the store.
func Open(ctx context.Context, dir string, stores Stores) (*Data, error) {
	return openOn(ctx, nodedir.Corrected(vfs.OS()), lockToRead, dir, "", stores)
}

// openLocked is Open for a directory that the caller has locked.
func openLocked(dir string, stores Stores) (*Data, error) {
	return openOn(context.Background(), vfs.OS(), isLocked, dir, "", stores)
}

// isLocked stands for lock if the caller has the lock.
func isLocked(vfs.FS, string) (io.Closer, error) { return io.NopCloser(nil), nil }

// noLogError is the error for a store that is missing or empty, but should have a log.
type noLogError struct{ error }

// Unwrap returns the damage.
func (e noLogError) Unwrap() error { return e.error }

// openOn is Open with the file system from which the small files are read, and some way to lock.
// The name of the store ends in suffix.
func openOn(
	ctx context.Context, fsys vfs.FS, acquire func(vfs.FS, string) (io.Closer, error),
	dir, suffix string, stores Stores,
) (*Data, error) {
	owner, err := readOwner(fsys, dir)
	if err != nil {
		return nil, err
	}
	d := &Data{Node: owner.Node, Cluster: owner.Cluster, Machine: owner.Machine, stores: stores}
	if d.lock, err = acquire(fsys, dir); err != nil {
		return nil, err
	}
	if err = d.openStore(ctx, fsys, owner, dir, suffix); err == nil {
		err = d.checkPresent(dir, owner)
	} else if errors.Is(err, fs.ErrNotExist) {
		err = cmp.Or(checkLost(fsys, dir, owner), err)
		if !nodedir.IsDirectory(filepath.Join(dir, owner.Store)) {
			err = noLogError{err}
		}
	}
	if err != nil {
		return nil, errors.Join(nodedir.Damaged(err, dir), d.Close())
	}
	return d, nil
}

// readOwner reads the identity of a data directory. Errors: exit.ErrUsage if there is none.
func readOwner(fsys vfs.FS, dir string) (nodedir.Identity, error) {
	owner, err := nodedir.ReadIdentity(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = exit.Usagef("%s is not the data directory of a node: it has no %s%s",
			dir, nodedir.IdentityName, hintAtNodes(fsys, dir))
	}
	return owner, err
}

// readPresentOwner is readOwner for a command that prepares a directory for a start. It also
// returns exit.ErrUsage if the node was moved.
func readPresentOwner(fsys vfs.FS, dir string) (nodedir.Identity, error) {
	owner, err := readOwner(fsys, dir)
	if moved := owner.CheckNotMoved(dir); err == nil && moved != nil {
		err = exit.Mark(moved, exit.ErrUsage)
	}
	owner.MovedTo = "" // see CheckNotMoved
	return owner, err
}

// hintAtNodes names the data directories below a data path, if there are any.
func hintAtNodes(fsys vfs.FS, dir string) string {
	entries, _ := os.ReadDir(dir) // the error that gets the hint says enough
	var found []string
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); strings.HasPrefix(e.Name(), "node") {
			if _, err := nodedir.ReadIdentity(fsys, path); err == nil {
				found = append(found, path)
			}
		}
	}
	if found == nil {
		return ""
	}
	return "; give the directory of the node, which is below it: " + Some(found)
}

// OriginOf returns the cluster and the history of a data directory. Errors: exit.ErrUsage,
// core.ErrCorrupt.
func OriginOf(dir string) (core.ClusterID, core.History, error) {
	owner, err := readOwner(nodedir.Corrected(vfs.OS()), dir)
	return core.ClusterIDOf(owner.Cluster), owner.History, err
}

// Lock locks a data directory for a command that only reads, so that its node cannot start. Errors:
// exit.ErrUsage if it runs.
func Lock(dir string) (io.Closer, error) { return lockToRead(vfs.OS(), dir) }

// lockToRead is lock without the sync, which fails on a failing disk and on some shared folders.
func lockToRead(fsys vfs.FS, dir string) (io.Closer, error) { return lockAny(readOnly{fsys}, dir) }

// lock locks and syncs a data directory, for a command that changes it.
func lock(fsys vfs.FS, dir string) (io.Closer, error) {
	held, err := lockAny(fsys, dir)
	if err != nil {
		return nil, err
	}
	if err = nodedir.CheckNotPending(fsys, dir); errors.Is(err, nodedir.ErrPending) {
		err = exit.Mark(err, exit.ErrUsage)
	}
	if err != nil {
		return nil, closeAll(err, held)
	}
	return held, nil
}

// lockAny is lock for a directory that may have an unfinished plan of Recover.
func lockAny(fsys vfs.FS, dir string) (io.Closer, error) {
	lock, err := nodedir.Lock(fsys, dir)
	if errors.Is(err, vfs.ErrLocked) {
		err = exit.Mark(err, exit.ErrUsage)
	} else if err == nil {
		removeCopies(dir)
	}
	return lock, err
}

func (d *Data) openStore(
	ctx context.Context, fsys vfs.FS, owner nodedir.Identity, dir, suffix string,
) (err error) {
	d.dir, d.disk = dir, owner.Disk
	if d.scratch, err = os.MkdirTemp("", copyPattern(dir)); err != nil {
		return fmt.Errorf("make a directory for a copy: %w", err)
	}
	path := filepath.Join(dir, owner.Store) + suffix
	if d.Store, err = d.openCopy(ctx, owner, path); err != nil {
		return fmt.Errorf("open %s:%s: %w", owner.Store, dir, err)
	}
	if own, ok := d.Store.(core.SnapshotStore); ok {
		d.Snapshots = own
		return nil
	}
	d.Snapshots, err = snapfile.Open(readOnly{fsys}, nodedir.Snapshots(dir))
	if err != nil {
		return fmt.Errorf("open snapshots: %w", err)
	}
	return nil
}

// readOnly is a file system whose directories cannot be changed. A missing one is empty.
type readOnly struct{ vfs.FS }

func (readOnly) MkdirAll(string) error { return nil }
func (readOnly) Remove(string) error   { return nil }
func (readOnly) SyncDir(string) error  { return nil }

func (r readOnly) List(dir string) ([]string, error) {
	names, err := r.FS.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return names, err
}

// Close closes the data and unlocks the directory.
func (d *Data) Close() error {
	var errs []error
	if d.Store != nil {
		errs = append(errs, d.Store.Close())
	}
	if d.scratch != "" {
		errs = append(errs, os.RemoveAll(d.scratch))
	}
	return errors.Join(append(errs, d.lock.Close())...)
}

// Stores returns the options of a store by its name. If it is nil, all have their defaults.
type Stores func(store string) (map[string]string, error)

func (s Stores) options(store string) (map[string]string, error) {
	if s == nil {
		return nil, nil
	}
	return s(store)
}

// open opens the store at a path, for the node that owns it.
func (s Stores) open(owner nodedir.Identity, store, path string) (core.Store, error) {
	options, err := s.options(store)
	if err != nil {
		return nil, err
	}
	env := plugins.Env{Node: owner.Node, Cluster: core.ClusterIDOf(owner.Cluster), Dir: path}
	return plugins.OpenStore(store, env, options)
}

// closeAll closes all in this order, and joins the errors to err.
func closeAll(err error, closers ...io.Closer) error {
	for _, c := range closers {
		err = errors.Join(err, c.Close())
	}
	return err
}
