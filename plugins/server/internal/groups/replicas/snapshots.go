package replicas

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// snapshotChecks bounds the other groups whose snapshots are looked for in one round.
const snapshotChecks = 64

// CheckSnapshots checks the snapshot of core.DefaultGroup, which also reads the directory of all
// snapshots, and those of the other groups whose turn it is.
func (s *Set) CheckSnapshots(round int) error {
	err := s.checkSnapshot(core.DefaultGroup)
	listed := s.config.Records.Replicas()
	for i := range min(len(listed), snapshotChecks) {
		if r := listed[(round*snapshotChecks+i)%len(listed)]; s.Get(r.Group) != nil {
			if gone := s.checkSnapshot(r.Group); gone != nil && err == nil {
				err = fmt.Errorf("machine %s: %w", r.Name, gone)
			}
		}
	}
	return err
}

// checkSnapshot creates the directory of snapshots again if it is gone. If the newest snapshot is
// gone, it requests another and returns an error that says so. The node continues, because its
// state in memory may be the only copy.
func (s *Set) checkSnapshot(g core.GroupID) error {
	before, err := s.config.Store.State(g)
	if err != nil {
		return nil // the node reports errors of the store
	}
	at := before.Snapshot.Position
	list, err := s.config.Snapshots.List(g)
	if errors.Is(err, fs.ErrNotExist) {
		err = vfs.OS().MkdirAll(s.config.SnapshotDir)
	}
	if err != nil || before.Snapshot.Size == 0 || slices.Contains(list, at) {
		return err
	}
	if after, err := s.config.Store.State(g); err != nil || after.Snapshot.Position != at {
		return nil // the node has removed it meanwhile
	}
	s.node.ReplaceSnapshot(g, at.Index)
	if report := s.config.OnLostSnapshot; report != nil {
		report(g, at.Index, fmt.Errorf("snapshot %v of group %d is gone from %s", at, g,
			s.config.SnapshotDir))
	}
	return fmt.Errorf("snapshot %v is gone from %s; do not stop the node before it has taken another",
		at, s.config.SnapshotDir)
}
