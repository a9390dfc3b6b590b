package machines

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/seeds"
)

// upload implements directory.Upload.
func (cr *creator) upload(_ context.Context, a *asked) (any, error) {
	return nil, cr.seeds.Upload(a.user, a.Stream, a.Offset, a.Data)
}

// restoreMachine implements directory.Restore. The upload stays if the request may be repeated.
func (cr *creator) restoreMachine(ctx context.Context, a *asked) (any, error) {
	key := fmt.Sprintf("restore %s from %d of %q", a.Name, a.Stream, a.user)
	return cr.seeds.Once(ctx, key, func(ctx context.Context) (any, error) {
		g, err := cr.createSeeded(ctx, a, key, nil, func(g *directory.Group) error {
			to := seeds.Target{
				Group: g.ID, Key: key, Name: a.Name,
				Level: cr.cluster.Group(core.DefaultGroup).FeatureLevel,
			}
			cluster := session.Destination{
				History: cr.records.History(), IsGuarded: cr.cluster.Directory().Access,
				Now: time.Now().UnixNano(),
			}
			meta, lost, err := cr.seeds.FromUpload(ctx, to, cluster, a.user, a.Stream)
			g.History.After, g.History.From, g.LostKeys = meta.History.ID, meta.Snapshot.Index, lost
			return err
		})
		if f, ok := errors.AsType[*core.Failure](err); err == nil || ok && f.Code != access.CodeOutdated {
			if err := cr.seeds.EndUpload(a.user, a.Stream); err != nil {
				cr.log.Warn("removing an uploaded backup", "err", err)
			}
		}
		return g, err
	})
}

// createSeeded creates a group that begins on this node, unless a job with this key has done so.
// prepare makes its state. The group gets no replica on the nodes in avoid.
func (cr *creator) createSeeded(
	ctx context.Context, a *asked, key string, avoid []core.NodeID,
	prepare func(*directory.Group) error,
) (*directory.Group, error) {
	d := cr.cluster.Directory()
	if g := cr.seeds.Created(d, key); g != nil {
		return g, nil
	}
	if d.Find(a.Name, directory.Creating) != nil ||
		a.Verb == directory.Restore && d.Find(a.Name, directory.Ready) != nil {
		return nil, answer.Refusal(directory.CodeExists, "machine %s already exists, or is being created",
			a.Name)
	}
	enabling, cancel := context.WithTimeout(ctx, taskTime)
	defer cancel()
	var err error
	if a.facts, err = cr.enable(enabling, a); err != nil {
		return nil, err
	}
	g, err := cr.newGroup(enabling, a, cr.id, avoid...)
	if err == nil {
		err = prepare(g)
	}
	if err == nil {
		err = cr.placeSeeded(ctx, a, g, avoid)
	}
	if err != nil {
		return nil, err
	}
	if created := cr.cluster.Directory().Group(g.ID); created != nil {
		return created, nil
	}
	g.State, g.Epoch = directory.Creating, 1
	return g, nil
}

// placeSeeded places a group again, now that its size and its services are known, and commits it.
func (cr *creator) placeSeeded(
	ctx context.Context, a *asked, g *directory.Group, avoid []core.NodeID,
) error {
	ctx, cancel := context.WithTimeout(ctx, taskTime)
	defer cancel()
	first, _ := cr.seeds.First(g.ID)
	a.facts = cr.inventory.facts(ctx)
	a.need = placement.Need{Bytes: first.Size, Services: cr.seeds.Services(g.ID)}
	a.need.Libraries, a.need.Memory = cr.seeds.Libraries(g.ID), cr.seeds.Memory(g.ID)
	if a.Verb == directory.Restore { // a recovery has lost members
		if err := cr.scripts.checkLibraries(ctx, a.need.Libraries); err != nil {
			return err
		}
		if err := cr.scripts.checkWebhooks(ctx, a.Name, cr.seeds.Webhooks(g.ID)); err != nil {
			return err
		}
	}
	if own, ok := a.facts.Offers[cr.id]; ok { // it has the state already
		own.RoomBytes = min(own.RoomBytes, math.MaxInt64-first.Size) + first.Size
		own.MemoryLimit = 0 // it has just loaded the state, which may still count as in use
		a.facts.Offers[cr.id] = own
	}
	select {
	case cr.placing <- struct{}{}:
		defer func() { <-cr.placing }()
	case <-ctx.Done():
		return core.ErrBusy
	}
	placed, err := cr.newGroup(ctx, a, cr.id, avoid...)
	if err != nil {
		return err
	}
	g.Replicas, g.Leader = placed.Replicas, placed.Leader
	return cr.commitGroup(ctx, a, g)
}
