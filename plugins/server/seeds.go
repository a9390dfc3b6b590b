package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/seeds"
)

// openSeeds sets p.seeds, which removes what unfinished restores and recoveries have left.
func (p *parts) openSeeds() (err error) {
	p.seeds, err = seeds.Open(seeds.Config{
		Dir: filepath.Join(p.Dir, "uploads"), Store: p.store, Snapshots: p.snapshots,
		NewMachine: func(g core.GroupID) (core.StateMachine, error) { return replicas.EmptyMachine(g) },
		FreeBytes: func() (int64, bool) {
			free, size := vfs.Space(p.Dir)
			return int64(free), size > 0
		},
	})
	return err
}

// seedOf returns the state that was prepared for a group without a script to install.
func (p *parts) seedOf(g core.GroupID) (core.SnapshotMeta, error) {
	first, ok := p.seeds.First(g)
	if !ok {
		return first, fmt.Errorf("node %d restarted before the machine started on it; repeat the command",
			p.ID)
	}
	return first, nil
}

// upload implements directory.Upload.
func (p *parts) upload(_ context.Context, a *asked) (any, error) {
	return nil, p.seeds.Upload(a.user, a.Stream, a.Offset, a.Data)
}

// restoreMachine implements directory.Restore. The upload stays if the request may be repeated.
func (p *parts) restoreMachine(ctx context.Context, a *asked) (any, error) {
	key := fmt.Sprintf("restore %s from %d of %q", a.Name, a.Stream, a.user)
	return p.seeds.Once(ctx, key, func(ctx context.Context) (any, error) {
		g, err := p.createSeeded(ctx, a, key, nil, func(g *directory.Group) error {
			to := seeds.Target{Group: g.ID, Key: key}
			cluster := session.Destination{
				History: p.records.History(), IsGuarded: p.cluster.Directory().Access,
				Now: time.Now().UnixNano(),
			}
			meta, lost, err := p.seeds.FromUpload(ctx, to, cluster, a.user, a.Stream)
			g.History.After, g.History.From, g.LostKeys = meta.History.ID, meta.Snapshot.Index, lost
			return err
		})
		if f, ok := errors.AsType[*core.Failure](err); err == nil || ok && f.Code != access.CodeOutdated {
			if err := p.seeds.EndUpload(a.user, a.Stream); err != nil {
				p.Log.Warn("removing an uploaded backup", "err", err)
			}
		}
		return g, err
	})
}

// createSeeded creates a group that begins on this node, unless a job with this key has done so.
// prepare makes its state. The group gets no replica on the nodes in avoid.
func (p *parts) createSeeded(
	ctx context.Context, a *asked, key string, avoid []core.NodeID,
	prepare func(*directory.Group) error,
) (*directory.Group, error) {
	d := p.cluster.Directory()
	if g := p.seeds.Created(d, key); g != nil {
		return g, nil
	}
	if d.Find(a.Name, directory.Creating) != nil ||
		a.Verb == directory.Restore && d.Find(a.Name, directory.Ready) != nil {
		return nil, answer.Refusal(directory.CodeExists, "machine %s already exists, or is being created",
			a.Name)
	}
	enabling, cancel := context.WithTimeout(ctx, taskTime)
	defer cancel()
	if err := p.enable(enabling, a); err != nil {
		return nil, err
	}
	g, err := p.newGroup(a, p.ID, avoid...)
	if err == nil {
		err = prepare(g)
	}
	if err == nil {
		err = p.placeSeeded(ctx, a, g, avoid)
	}
	if err != nil {
		return nil, err
	}
	if created := p.cluster.Directory().Group(g.ID); created != nil {
		return created, nil
	}
	g.State, g.Epoch = directory.Creating, 1
	return g, nil
}

// placeSeeded places a group again, because making its state may have taken long, and commits it.
func (p *parts) placeSeeded(
	ctx context.Context, a *asked, g *directory.Group, avoid []core.NodeID,
) error {
	ctx, cancel := context.WithTimeout(ctx, taskTime)
	defer cancel()
	select {
	case p.placing <- struct{}{}:
		defer func() { <-p.placing }()
	case <-ctx.Done():
		return core.ErrBusy
	}
	placed, err := p.newGroup(a, p.ID, avoid...)
	if err != nil {
		return err
	}
	g.Replicas, g.Leader = placed.Replicas, placed.Leader
	return p.change(ctx, a, directory.Change{Op: directory.OpCreate, New: g})
}
