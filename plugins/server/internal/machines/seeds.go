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
func (o *Operations) upload(_ context.Context, a *asked) (any, error) {
	return nil, o.config.Seeds.Upload(a.user, a.Stream, a.Offset, a.Data)
}

// restoreMachine implements directory.Restore. The upload stays if the request may be repeated.
func (o *Operations) restoreMachine(ctx context.Context, a *asked) (any, error) {
	key := fmt.Sprintf("restore %s from %d of %q", a.Name, a.Stream, a.user)
	return o.config.Seeds.Once(ctx, key, func(ctx context.Context) (any, error) {
		g, err := o.createSeeded(ctx, a, key, nil, func(g *directory.Group) error {
			to := seeds.Target{
				Group: g.ID, Key: key, Name: a.Name,
				Level: o.config.Cluster.Group(core.DefaultGroup).FeatureLevel,
			}
			cluster := session.Destination{
				History: o.config.Records.History(), IsGuarded: o.config.Cluster.Directory().Access,
				Now: time.Now().UnixNano(),
			}
			meta, lost, err := o.config.Seeds.FromUpload(ctx, to, cluster, a.user, a.Stream)
			g.History.After, g.History.From, g.LostKeys = meta.History.ID, meta.Snapshot.Index, lost
			return err
		})
		if f, ok := errors.AsType[*core.Failure](err); err == nil || ok && f.Code != access.CodeOutdated {
			if err := o.config.Seeds.EndUpload(a.user, a.Stream); err != nil {
				o.config.Log.Warn("removing an uploaded backup", "err", err)
			}
		}
		return g, err
	})
}

// createSeeded creates a group that begins on this node, unless a job with this key has done so.
// prepare makes its state. The group gets no replica on the nodes in avoid.
func (o *Operations) createSeeded(
	ctx context.Context, a *asked, key string, avoid []core.NodeID,
	prepare func(*directory.Group) error,
) (*directory.Group, error) {
	d := o.config.Cluster.Directory()
	if g := o.config.Seeds.Created(d, key); g != nil {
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
	if a.facts, err = o.enable(enabling, a); err != nil {
		return nil, err
	}
	g, err := o.newGroup(enabling, a, o.config.Node, avoid...)
	if err == nil {
		err = prepare(g)
	}
	if err == nil {
		err = o.placeSeeded(ctx, a, g, avoid)
	}
	if err != nil {
		return nil, err
	}
	if created := o.config.Cluster.Directory().Group(g.ID); created != nil {
		return created, nil
	}
	g.State, g.Epoch = directory.Creating, 1
	return g, nil
}

// placeSeeded places a group again, now that its size and its services are known, and commits it.
func (o *Operations) placeSeeded(
	ctx context.Context, a *asked, g *directory.Group, avoid []core.NodeID,
) error {
	ctx, cancel := context.WithTimeout(ctx, taskTime)
	defer cancel()
	first, _ := o.config.Seeds.First(g.ID)
	a.facts = o.Facts(ctx)
	a.need = placement.Need{Bytes: first.Size, Services: o.config.Seeds.Services(g.ID)}
	a.need.Libraries = o.config.Seeds.Libraries(g.ID)
	if a.Verb == directory.Restore {
		if err := o.CheckLibraries(ctx, a.need.Libraries); err != nil { // a recovery has lost members
			return err
		}
		if err := o.checkWebhooks(ctx, a.Name, o.config.Seeds.Webhooks(g.ID)); err != nil {
			return err
		}
	}
	if own, ok := a.facts.Offers[o.config.Node]; ok { // it has the state already
		own.RoomBytes = min(own.RoomBytes, math.MaxInt64-first.Size) + first.Size
		a.facts.Offers[o.config.Node] = own
	}
	select {
	case o.placing <- struct{}{}:
		defer func() { <-o.placing }()
	case <-ctx.Done():
		return core.ErrBusy
	}
	placed, err := o.newGroup(ctx, a, o.config.Node, avoid...)
	if err != nil {
		return err
	}
	g.Replicas, g.Leader = placed.Replicas, placed.Leader
	return o.commitGroup(ctx, a, g)
}
