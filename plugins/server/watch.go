package server

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/records"
)

// watchPeriod is the time between two checks of the data directory.
const watchPeriod = time.Second

// watch starts checking the data directory. end stops it and waits.
func (p *parts) watch(n *node.Node) (end func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { p.look(n, done) }) // ended by done
	return func() {
		close(done)
		running.Wait()
	}
}

// look checks the directory and records the end of the log, until done is closed.
func (p *parts) look(n *node.Node, done <-chan struct{}) {
	ticker := time.NewTicker(watchPeriod)
	defer ticker.Stop()
	var last string // that was logged
	for round := 0; ; round++ {
		err := p.records.Present()
		if err == nil {
			err = p.noteReach(groupService{n, core.DefaultGroup})
		}
		if err == nil {
			err = errors.Join(p.checkSnapshots(n, round), p.seeds.Sweep(p.cluster.Directory()))
		}
		if records.IsFatal(err) {
			p.end(err)
			return
		}
		if err != nil && err.Error() != last {
			last = err.Error()
			p.Log.Warn("checking the data directory", "error", err)
		}
		select {
		case <-done:
			return
		case <-ticker.C:
		}
	}
}

// noteReach records the last applied entry and the members.
func (p *parts) noteReach(service core.Service) error {
	group, ok := service.Status().Group(core.DefaultGroup)
	if !ok {
		return nil
	}
	p.cluster.SetMembers(group.Members)
	return p.records.NoteApplied(p.store, group.AppliedIndex)
}

// snapshotChecks bounds the other groups whose snapshots are looked for in one round.
const snapshotChecks = 64

// checkSnapshots checks the snapshot of core.DefaultGroup, which also reads the directory of all
// snapshots, and those of the other groups whose turn it is.
func (p *parts) checkSnapshots(n *node.Node, round int) error {
	err := p.checkSnapshot(n, core.DefaultGroup)
	replicas := p.records.Replicas()
	for i := range min(len(replicas), snapshotChecks) {
		if r := replicas[(round*snapshotChecks+i)%len(replicas)]; p.replicaOf(r.Group) != nil {
			if gone := p.checkSnapshot(n, r.Group); gone != nil && err == nil {
				err = fmt.Errorf("machine %s: %w", r.Name, gone)
			}
		}
	}
	return err
}

// checkSnapshot creates the directory of snapshots again if it is gone. If the newest snapshot is
// gone, it requests another and returns an error that says so. The node continues, because its
// state in memory may be the only copy.
func (p *parts) checkSnapshot(n *node.Node, g core.GroupID) error {
	before, err := p.store.State(g)
	if err != nil {
		return nil // the node reports errors of the store
	}
	at := before.Snapshot.Position
	list, err := p.snapshots.List(g)
	if errors.Is(err, fs.ErrNotExist) {
		err = vfs.OS().MkdirAll(p.snapshotDir())
	}
	if err != nil || before.Snapshot.Size == 0 || slices.Contains(list, at) {
		return err
	}
	if after, err := p.store.State(g); err != nil || after.Snapshot.Position != at {
		return nil // the node has removed it meanwhile
	}
	n.ReplaceSnapshot(g, at.Index)
	return fmt.Errorf("snapshot %v is gone from %s; do not stop the node before it has taken another",
		at, p.snapshotDir())
}

// end stops the node for this reason, unless it is already stopping for another.
func (p *parts) end(reason error) {
	select {
	case p.ending <- reason:
	default:
	}
}
