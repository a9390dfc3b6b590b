package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/machines"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
)

const (
	// catchUpTime is how long a backup waits for the node to apply what is committed.
	catchUpTime = time.Minute
	// probeTime is how long the first attempt to commit an entry may take, and each further one twice
	// as long. It may have been forwarded to a leader that is gone.
	probeTime = time.Second
)

// scheduleBackups makes the backups of Config.Backup until stop is called.
func (p *parts) scheduleBackups() (stop func()) {
	if p.scheduler == nil {
		return func() {}
	}
	p.surveyed = make(chan struct{})
	survey := background.Go(func(ctx context.Context) {
		defer close(p.surveyed)
		if p.config.agent != nil { // old hosts may elect a leader before they know of their successor
			p.config.agent.AwaitRefusal(ctx)
		}
	})
	start := func(run func(context.Context)) (stop func()) {
		return background.Go(p.afterSurvey(run))
	}
	source := backupSource{p.replicas, p.replicas.Default()}
	first := start(func(ctx context.Context) { p.scheduler.Run(ctx, source) })
	list := start(func(ctx context.Context) {
		p.scheduler.RunDirectory(ctx, source, machineLister(p.cluster.Directory))
	})
	others := start(func(ctx context.Context) { p.scheduler.RunMachines(ctx, p.heldMachines) })
	logs := start(func(ctx context.Context) {
		p.scheduler.RunLog(ctx, p.config.ID, p.heldLogs)
	})
	notes := background.Go(func(ctx context.Context) { p.scheduler.RunNotes(ctx, p.recordBackups) })
	return func() {
		first()
		list()
		others()
		logs()
		notes()
		survey()
	}
}

// afterSurvey delays a function that writes backups until the node knows whether it is superseded.
func (p *parts) afterSurvey(run func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-p.surveyed:
			run(ctx)
		}
	}
}

// finishBackups returns the wait for the backups of an open replica of a dropped machine, or nil.
func (p *parts) finishBackups(id core.GroupID) machines.Wait {
	r, g := p.replicas.Get(id), p.cluster.Directory().Group(id)
	isListed := g != nil && g.State != directory.Dropped
	if p.scheduler == nil || r == nil || isListed {
		return nil
	}
	isAwaited := func() bool {
		d := p.cluster.Directory()
		g := d.Group(id)
		return !p.isSuperseded() && g != nil && g.MayAdmit() &&
			d.Live(g.Name) == nil // else a recovery has replaced it
	}
	finish := func(ctx context.Context) { p.scheduler.Finish(ctx, p.archived(r), isAwaited) }
	return p.afterSurvey(finish)
}

// neededFrom returns engine.Config.NeededFrom.
func (p *parts) neededFrom() func(core.GroupID) core.Index {
	if p.scheduler == nil || p.config.Backup.LogLag == 0 {
		return nil
	}
	return p.scheduler.NeededFrom
}

// isSuperseded reports whether discovery finds a history that has taken the place of this node's.
// The node then leaves the backups alone, because that history may have the same URL. For the
// default machine, the scheduler reads this from the status.
func (p *parts) isSuperseded() bool {
	cause, _ := p.refusal()
	return cause == core.UnreadyOtherHistory
}

// heldLogs returns the default machine, and the ready machines of which this node has a replica.
// Its applied entries are committed, so they can be archived also without a leader.
func (p *parts) heldLogs() (held []archive.Machine) {
	if p.isSuperseded() {
		return nil
	}
	d := p.cluster.Directory()
	for _, r := range append(p.replicas.Others(), p.replicas.Default()) {
		if g := d.Group(r.ID()); r == p.replicas.Default() || g != nil && g.State == directory.Ready {
			held = append(held, p.archived(r))
		}
	}
	return held
}

func (p *parts) archived(r *replicas.Replica) archive.Machine {
	return archive.Machine{
		Node: backupSource{p.replicas, r}, Group: r.ID(), Name: r.Name(), Log: replicaLog{p, r},
	}
}

// replicaLog implements archive.Log.
type replicaLog struct {
	parts   *parts
	replica *replicas.Replica
}

// Group implements archive.Log.
func (l replicaLog) Group() core.GroupStatus { return l.parts.cluster.Group(l.replica.ID()) }

// Entries implements archive.Log. After an outage, the retained log may have what the store lacks.
func (l replicaLog) Entries(
	dst []core.Entry, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	return l.parts.retained.Entries(dst, l.replica.ID(), lo, hi, maxBytes)
}

// machineLister returns a function that encodes the ready and the unrestored machines of the
// current directory. Its result changes only with those machines and their numbers of replicas.
func machineLister(current func() *directory.Directory) func() (core.Index, []byte) {
	var seen *directory.Directory
	var listed directory.Directory
	var list []byte
	isSame := func(a, b *directory.Group) bool {
		return a.ID == b.ID && len(a.Replicas) == len(b.Replicas) && a.Wanted == b.Wanted
	}
	return func() (core.Index, []byte) {
		if d := current(); d != seen {
			ready := slices.DeleteFunc(slices.Clone(d.Groups), func(g *directory.Group) bool {
				return g.State != directory.Ready
			})
			seen = d
			isChanged := !slices.EqualFunc(ready, listed.Groups, isSame) ||
				!slices.EqualFunc(d.Unrestored, listed.Unrestored, isSame)
			if listed.Index == 0 || isChanged {
				listed = directory.Directory{Index: d.Index, Groups: ready, Unrestored: d.Unrestored}
				list = directory.Encode(&listed)
			}
		}
		return listed.Index, list
	}
}

// heldMachines returns the machines of the directory that are ready, and that this node can save:
// its replica has a sound state, and knows a leader.
func (p *parts) heldMachines() (held []archive.Machine) {
	if p.isSuperseded() {
		return nil
	}
	d := p.cluster.Directory()
	for _, r := range p.replicas.Others() {
		g, s := d.Group(r.ID()), p.cluster.Group(r.ID())
		isSound := s.AppliedIndex > 0 && s.Quarantined == nil && s.Role != "removed"
		if g != nil && g.State == directory.Ready && isSound && s.Leader != 0 {
			held = append(held, archive.Machine{Node: backupSource{p.replicas, r}, Group: r.ID(),
				Name: r.Name()})
		}
	}
	return held
}

// backupStatus describes the scheduled backups of a group, if this node takes part in them.
func (p *parts) backupStatus(g core.GroupID) *core.BackupStatus {
	switch {
	case p.scheduler == nil:
		return nil
	case g == core.DefaultGroup:
		return new(p.scheduler.Status())
	}
	return p.scheduler.StatusOf(g)
}

// backupSource implements archive.Node for a replica.
type backupSource struct {
	set     *replicas.Set
	replica *replicas.Replica
}

// Status implements archive.Node.
func (s backupSource) Status() core.NodeStatus { return s.replica.Service().Status() }

// Backup implements archive.Node.
func (s backupSource) Backup(ctx context.Context, w io.Writer) error {
	w, err := (&Node{service: s.replica.Service()}).catchUp(ctx, s.replica.ID(), w)
	if err != nil {
		return err
	}
	return s.set.Save(w, s.replica.ID())
}

// catchUp commits an empty entry, and waits until this node has applied it. Otherwise a node that
// lags, is cut off or was removed would save an old state. It returns a writer for the backup that
// refuses a state without that entry, because a resync may set the state back meanwhile.
func (n *Node) catchUp(ctx context.Context, id core.GroupID, w io.Writer) (io.Writer, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	var at core.Index
	limit := probeTime
	before, _ := n.Status().Group(id)
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		if at == 0 {
			attempt, cancel := context.WithTimeout(ctx, limit)
			reply, err := n.Do(attempt, core.Request{Group: id, Kind: core.RequestProbe})
			cancel()
			switch {
			case err == nil:
				at = reply.Index
			case ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded):
				limit *= 2
			case ctx.Err() != nil || !errors.Is(err, core.ErrUnknownOutcome):
				return nil, fmt.Errorf("catch up with the leader: %w", err)
			}
		}
		g, runs := n.Status().Group(id)
		switch {
		case !runs:
			return nil, core.ErrClosed
		case at != 0 && at <= before.CommitIndex:
			return nil, fmt.Errorf("this node holds committed entries that the leader lacks: up to %d, "+
				"and the leader's newest is %d; keep its data, and run tidelock cluster why",
				before.CommitIndex, at)
		case at != 0 && g.AppliedIndex >= at:
			return &recentBackup{w, at}, nil
		}
		if sleep.For(ctx, pause) != nil {
			return nil, fmt.Errorf("catch up with the leader: entry %d is applied: %w", g.AppliedIndex,
				ctx.Err())
		}
	}
}

// recentBackup passes a backup on if its state includes an entry. The first write must have the
// whole head of the file.
type recentBackup struct {
	w       io.Writer
	atLeast core.Index // zero: the head was checked
}

// Write implements io.Writer.
func (b *recentBackup) Write(p []byte) (int, error) {
	if b.atLeast != 0 {
		head, err := backup.NewReader(bytes.NewReader(p), "backup")
		if err != nil {
			return 0, err
		}
		if at := head.Meta().Snapshot.Index; at < b.atLeast {
			return 0, fmt.Errorf("the backup would be out of date: the state went back to entry %d, "+
				"want at least %d; try again", at, b.atLeast)
		}
		b.atLeast = 0
	}
	return b.w.Write(p)
}
