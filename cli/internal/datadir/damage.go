package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// ReplicaError is damage in the data of a machine other than the default one. The node starts
// despite it.
type ReplicaError struct{ error }

// Unwrap returns the damage.
func (e ReplicaError) Unwrap() error { return e.error }

// ofReplica returns an error about the data of another machine, as a ReplicaError if it is damage.
func ofReplica(err error, dir string) error {
	if err = nodedir.Damaged(err, dir); errors.Is(err, core.ErrCorrupt) &&
		!errors.Is(err, nodedir.ErrDirectory) {
		return ReplicaError{err}
	}
	return err
}

// Examine reads all data of a stopped node, and returns its id and its damage. It changes nothing.
// Of a running node, it reads only the identity. Errors: core.ErrCorrupt, which may be a
// ReplicaError, and fs.ErrNotExist.
func Examine(dir string) (core.NodeID, error) {
	fsys := vfs.OS()
	owner, err := nodedir.ReadIdentity(fsys, dir)
	if err != nil {
		return 0, err
	}
	if _, err := readReplicas(dir); err != nil {
		return owner.Node, err
	}
	if owner.Store == defaults.Store {
		return owner.Node, unlessLocked(verifyLog(fsys, dir, owner))
	}
	data, err := Open(dir)
	if err != nil {
		return owner.Node, unlessLocked(err)
	}
	if err = nodedir.Damaged(data.checkSnapshot(core.DefaultGroup), dir); err == nil ||
		errors.Is(err, core.ErrNoGroup) {
		err = ofReplica(data.checkSnapshots(), dir)
	}
	return owner.Node, closeAll(err, data)
}

// unlessLocked returns nil for the error that a node uses the directory.
func unlessLocked(err error) error {
	if errors.Is(err, vfs.ErrLocked) {
		return nil
	}
	return err
}

// verifyLog reads a log of the default store, and the snapshots, in place: they may be too large
// for a copy.
func verifyLog(fsys vfs.FS, dir string, owner nodedir.Identity) error {
	lock, err := Lock(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	log, bodies := filepath.Join(dir, defaults.Store), nodedir.Snapshots(dir)
	if err := findDirectories(log, bodies); err != nil {
		return err
	}
	report, damage := wal.Verify(fsys, log)
	if len(report.Groups) == 0 {
		if err := cmp.Or(damage, checkLost(fsys, dir, owner)); err != nil {
			return err
		}
	}
	d := Data{}
	if d.Snapshots, err = snapfile.Open(readOnly{fsys}, bodies); err != nil {
		return fmt.Errorf("open snapshots: %w", err)
	}
	if err := d.readSnapshots(core.DefaultGroup, report.Snapshot); err != nil {
		return nodedir.Damaged(err, dir)
	}
	for i, g := range report.Groups {
		if g != core.DefaultGroup && damage == nil {
			damage = d.readSnapshots(g, report.States[i].Snapshot)
		}
	}
	return ofReplica(damage, dir)
}

// readSnapshots reads all snapshots of a group, of which the log refers to newest.
func (d *Data) readSnapshots(g core.GroupID, newest core.SnapshotMeta) error {
	list, err := d.Snapshots.List(g)
	if newest.Size > 0 && !slices.Contains(list, newest.Position) {
		list = append(list, newest.Position)
	}
	for _, at := range list {
		err = errors.Join(err, d.readSnapshot(g, at))
	}
	return err
}

// findDirectories returns an error if a directory has the name of a segment or of a snapshot.
// Stores ignore such directories.
func findDirectories(dirs ...string) error {
	for _, dir := range dirs {
		for _, kind := range []string{"*.wal", "*.snap"} {
			names, err := fs.Glob(os.DirFS(dir), kind) // dir is no pattern
			if err != nil {
				return fmt.Errorf("read %s: %w", dir, err)
			}
			for _, name := range names {
				if path := filepath.Join(dir, name); nodedir.IsDirectory(path) {
					return &core.CorruptError{Path: path, Offset: -1, Err: nodedir.ErrDirectory}
				}
			}
		}
	}
	return nil
}

// checkLost returns an error if a log that is empty now has had entries.
func checkLost(fsys vfs.FS, dir string, owner nodedir.Identity) error {
	runs, err := nodedir.ReadRuns(fsys, dir)
	if err != nil || runs.Reach == nil {
		return err
	}
	return runs.Missing(dir, owner, "the log is empty", true)
}

// checkPresent checks that there is a log, if there was one or if there are snapshots of it.
func (d *Data) checkPresent(dir string, owner nodedir.Identity) error {
	groups, err := d.Store.Groups()
	if err != nil {
		return fmt.Errorf("list groups: %w", err)
	}
	if len(groups) > 0 {
		return nil
	}
	list, err := d.Snapshots.List(core.DefaultGroup)
	if err == nil {
		err = checkLost(vfs.OS(), dir, owner)
	}
	if err == nil && len(list) > 0 {
		err = &core.CorruptError{Path: filepath.Join(dir, owner.Store), Offset: -1,
			Err: fmt.Errorf("the log is gone, but there is a snapshot of %v", list[0])}
	}
	return err
}

// checkSnapshots reads the snapshots from which the node would start.
func (d *Data) checkSnapshots() error {
	groups, err := d.Store.Groups()
	if len(groups) == 0 && err == nil {
		return d.checkSnapshot(core.DefaultGroup)
	}
	for _, g := range groups {
		err = cmp.Or(err, d.checkSnapshot(g))
	}
	return err
}

// checkSnapshot reads the snapshot from which a group would start.
func (d *Data) checkSnapshot(g core.GroupID) error {
	state, err := d.Store.State(g)
	if err != nil || state.Snapshot.Size == 0 {
		return err
	}
	return d.readSnapshot(g, state.Snapshot.Position)
}

// readSnapshot reads the whole body of a snapshot, which finds damage.
func (d *Data) readSnapshot(g core.GroupID, at core.Position) error {
	body, err := d.Snapshots.Open(g, at)
	if err != nil {
		return fmt.Errorf("open snapshot %v: %w", at, err)
	}
	_, err = io.Copy(io.Discard, io.NewSectionReader(body, 0, body.Size()))
	return closeAll(err, body)
}

// originalError is an error about a copy whose text has the path of the original.
type originalError struct {
	error
	copied, original string
}

func (e *originalError) Error() string {
	return strings.ReplaceAll(e.error.Error(), e.copied, e.original)
}

func (e *originalError) Unwrap() error { return e.error }
