package datadir

import (
	"context"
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

// ReplicaError is damage despite which the node starts: in the data of a machine other than the
// default one, in the record of a recovery, or a nodedir.ErrFlippedBit.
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

// Examine runs the checks of a node's start on its data directory, reads all entries and the
// snapshots in use, and returns the node's id and its damage. It changes nothing. Of a running
// node, it reads only the small files, and then returns vfs.ErrLocked. Other errors:
// core.ErrCorrupt, which may be a ReplicaError, and fs.ErrNotExist.
func Examine(dir string, stores Stores) (core.NodeID, error) {
	fsys := nodedir.Corrected(vfs.OS())
	id, err := examine(fsys, dir, stores)
	if err == nil {
		_, err = nodedir.ReadAudit(fsys, dir)
		err = ofReplica(err, dir)
	}
	switch flipped := FindFlippedBit(dir); {
	case flipped == nil:
	case err == nil, errors.Is(err, vfs.ErrLocked):
		err = ReplicaError{flipped}
	default: // the other damage decides the remedy
		err = fmt.Errorf("%w; also %s", err, flipped.Error())
	}
	return id, err
}

// FindFlippedBit returns the nodedir.ErrFlippedBit of the first small file that has one, or nil.
func FindFlippedBit(dir string) error {
	_, identity := nodedir.ReadIdentity(vfs.OS(), dir)
	_, replicas := nodedir.ReadReplicas(vfs.OS(), dir)
	_, runs := nodedir.ReadRuns(vfs.OS(), dir)
	_, audit := nodedir.ReadAudit(vfs.OS(), dir)
	for _, err := range []error{identity, replicas, runs, audit} {
		if errors.Is(err, nodedir.ErrFlippedBit) {
			return err
		}
	}
	return nil
}

// examine is Examine without the record of a recovery.
func examine(fsys vfs.FS, dir string, stores Stores) (core.NodeID, error) {
	owner, err := nodedir.ReadIdentity(fsys, dir)
	if err != nil {
		return 0, nodedir.Damaged(err, dir)
	}
	if _, err := nodedir.ReadReplicas(fsys, dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return owner.Node, nodedir.Damaged(err, dir)
	}
	data, err := openInPlace(fsys, dir, owner, stores)
	if err != nil {
		return owner.Node, err
	}
	if err = nodedir.Damaged(data.checkNode(fsys, dir, owner), dir); err == nil {
		err = ofReplica(data.checkReplicas(), dir)
	}
	return owner.Node, closeAll(err, data)
}

// openInPlace is Open, but reads a log of the default store in place: it may be too large for a
// copy.
func openInPlace(
	fsys vfs.FS, dir string, owner nodedir.Identity, stores Stores,
) (d *Data, err error) {
	if owner.Store != defaults.Store {
		return openOn(context.Background(), fsys, lockToRead, dir, "", stores)
	}
	d = &Data{Node: owner.Node}
	if d.lock, err = Lock(dir); err != nil {
		return nil, err
	}
	if err := d.openLog(fsys, dir, owner); err != nil {
		return nil, closeAll(nodedir.Damaged(err, dir), d)
	}
	return d, nil
}

func (d *Data) openLog(fsys vfs.FS, dir string, owner nodedir.Identity) error {
	path, bodies := filepath.Join(dir, defaults.Store), nodedir.Snapshots(dir)
	if err := findDirectories(path, bodies); err != nil {
		return err
	}
	log, err := wal.OpenReadOnly(readOnly{fsys}, path)
	if err != nil {
		return err
	}
	d.Store = log
	if d.Snapshots, err = snapfile.Open(readOnly{fsys}, bodies); err != nil {
		return fmt.Errorf("open snapshots: %w", err)
	}
	return d.checkPresent(dir, owner)
}

// checkNode returns the damage that keeps the node from running.
func (d *Data) checkNode(fsys vfs.FS, dir string, owner nodedir.Identity) error {
	groups, err := d.Store.Groups()
	if err != nil {
		return fmt.Errorf("list groups: %w", err)
	}
	if _, err := nodedir.ReplicasOf(fsys, dir, groups); err != nil {
		return err
	}
	runs, err := nodedir.ReadRuns(fsys, dir)
	if err == nil {
		err = runs.Check(d.Store, dir, owner)
	}
	if err == nil && slices.Contains(groups, core.DefaultGroup) {
		err = d.checkGroup(core.DefaultGroup)
	}
	return err
}

// checkReplicas returns the first damage of another machine than the default one.
func (d *Data) checkReplicas() error {
	groups, err := d.Store.Groups()
	for _, g := range groups {
		if err == nil && g != core.DefaultGroup {
			err = d.checkGroup(g)
		}
	}
	return err
}

// checkGroup reads the snapshot and the entries of a group.
func (d *Data) checkGroup(g core.GroupID) error {
	const maxBytes = 4 << 20
	state, err := d.Store.State(g)
	if err == nil {
		err = d.CheckSnapshot(g)
	}
	var entries []core.Entry
	for lo, hi := state.Start.Index+1, state.Last.Index+1; err == nil && lo < hi; {
		entries, err = d.Store.Entries(entries[:0], g, lo, hi, maxBytes)
		lo += core.Index(len(entries))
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
		err = checkLost(nodedir.Corrected(vfs.OS()), dir, owner)
	}
	if err == nil && len(list) > 0 {
		err = &core.CorruptError{Path: filepath.Join(dir, owner.Store), Offset: -1,
			Err: fmt.Errorf("the log is gone, but there is a snapshot of %v", list[0])}
	}
	if errors.Is(err, core.ErrCorrupt) {
		return noLogError{err}
	}
	return err
}

// CheckSnapshot reads the snapshot from which a group would start.
func (d *Data) CheckSnapshot(g core.GroupID) error {
	state, err := d.Store.State(g)
	if err != nil || state.Snapshot.Size == 0 {
		return err
	}
	want := state.Snapshot
	body, err := d.Snapshots.Open(g, want.Position)
	if err != nil {
		return fmt.Errorf("open snapshot %v: %w", want.Position, err)
	}
	_, err = io.Copy(io.Discard, io.NewSectionReader(body, 0, body.Size()))
	if err == nil && (body.Size() != want.Size || body.Checksum() != want.Checksum) {
		err = fmt.Errorf("%w: snapshot %v of group %d has size %d and checksum %x, want %d and %x",
			core.ErrCorrupt, want.Position, g, body.Size(), body.Checksum(), want.Size, want.Checksum)
	}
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
