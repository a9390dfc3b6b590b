package machines

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
)

// rivalTime bounds the wait for another restore to be placed.
const rivalTime = 3 * time.Second

// upload implements directory.Upload.
func (cr *creator) upload(_ context.Context, a *asked) (any, error) {
	return nil, cr.seeds.Upload(a.user, a.Stream, a.Offset, a.Data)
}

// restoreMachine implements directory.Restore. The upload stays if the request may be repeated.
func (cr *creator) restoreMachine(ctx context.Context, a *asked) (any, error) {
	key := fmt.Sprintf("restore %s from %d of %q", a.Name, a.Stream, a.user)
	return cr.seeds.Once(ctx, key, func(ctx context.Context) (any, error) {
		g, err := cr.createSeeded(ctx, a, key, nil, func(g *directory.Group) error {
			if err := cr.admitUpload(a); err != nil {
				return err
			}
			to := seeds.Target{
				Group: g.ID, Key: key, Name: a.Name, ResetTime: a.ResetTime, LoseKeys: a.LoseKeys,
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
				cr.log.Warn("an uploaded backup is no longer needed, but cannot be deleted; it only takes "+
					"disk space", "err", err)
			}
		}
		return g, err
	})
}

// admitUpload refuses a backup for which this node has no room, before it is loaded. Its length is
// only a lower bound of its memory, so placeSeeded repeats the test with the loaded state.
func (cr *creator) admitUpload(a *asked) error {
	if cr.isRebuilt(a) {
		return nil
	}
	// The upload takes the space that the state will. Other uploads are left to placeSeeded.
	f := placement.Facts{Offers: a.facts.Offers, Needs: maps.Clone(a.facts.Needs)}
	maps.DeleteFunc(f.Needs, func(_ core.GroupID, n placement.Need) bool { return n.IsUnplaced })
	room := placement.RoomOn(cr.cluster.Directory(), f, cr.id)
	_, bytes := cr.seeds.Peek(a.user, a.Stream)
	return refuseSeed(a.Name, room(placement.Need{Memory: bytes}))
}

// isRebuilt returns placement.Need.IsRebuilt for a recovery or a restore, as of a.facts.
func (cr *creator) isRebuilt(a *asked) bool {
	if a.Verb == directory.Recover {
		return true
	}
	meta, _ := cr.seeds.Peek(a.user, a.Stream)
	keepsName := meta.Name == a.Name
	return keepsName && cr.isUnrestored(a.Name) ||
		placement.IsEmpty(cr.cluster.Directory(), a.facts, keepsName, time.Now())
}

// refuseSeed returns the refusal for a lack of room on the node that has the backup, or nil. That
// node holds the first replica until the others have the state, even if it is to keep none.
func refuseSeed(machine string, lack error) error {
	if lack == nil {
		return nil
	}
	return answer.Refusal(directory.CodeInvalid, "machine %s does not fit the node that has received "+
		"the backup: %v; or restore through a node with free capacity, by --endpoints", machine, lack)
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
	a.need.Bytes, a.need.Services = first.Size, cr.seeds.Services(g.ID)
	a.need.Libraries, a.need.Memory = cr.seeds.Libraries(g.ID), cr.seeds.Memory(g.ID)
	if a.Verb == directory.Restore { // a recovery has lost members
		if err := cr.scripts.checkLibraries(ctx, a.need.Libraries); err != nil {
			return err
		}
		if err := cr.scripts.checkWebhooks(ctx, a.Name, cr.seeds.Webhooks(g.ID)); err != nil {
			return err
		}
	}
	before := a.facts.Offers[cr.id]
	if a.Verb == directory.Recover { // it is not refused for lack of room, so it waits for no rival
		a.facts = cr.inventory.facts(ctx)
		delete(a.facts.Needs, g.ID)
	} else {
		a.facts = cr.factsBeside(ctx, g.ID)
	}
	if err := cr.cluster.CatchUp(ctx); err != nil { // with the groups that others have placed
		return err
	}
	select {
	case cr.placing <- struct{}{}:
		defer func() { <-cr.placing }()
	case <-ctx.Done():
		return core.ErrBusy
	}
	a.need.IsRebuilt = cr.isRebuilt(a)
	if own, ok := a.facts.Offers[cr.id]; ok {
		a.facts.Offers[cr.id] = withoutSeed(own, before, a)
	}
	placed, err := cr.newGroup(ctx, a, cr.id, avoid...)
	if err == nil && !a.need.IsRebuilt {
		err = refuseSeed(a.Name, placement.RoomOn(cr.cluster.Directory(), a.facts, cr.id)(a.need))
	}
	if err != nil {
		return err
	}
	g.Replicas, g.Leader = placed.Replicas, placed.Leader
	return cr.commitGroup(ctx, a, g)
}

// factsBeside returns the facts without a group that this node is placing. Of two such groups at
// least one sees the other, because a node reports its state before it asks. The one with the lower
// id then waits for the outcome of the other, or each could be refused because of the other.
func (cr *creator) factsBeside(ctx context.Context, g core.GroupID) (f placement.Facts) {
	awaitTrue(ctx, rivalTime, func() bool {
		f = cr.inventory.facts(ctx)
		delete(f.Needs, g)
		for id, need := range f.Needs {
			if need.IsUnplaced && id > g {
				return false
			}
		}
		return true
	})
	return f
}

// withoutSeed returns the offer of this node as it would be without the state that it has just
// made. That may still count as memory in use, so the use is that from before, and what the
// replicas have gained since.
func withoutSeed(own, before placement.Offer, a *asked) placement.Offer {
	written := a.need.Bytes
	if a.Verb == directory.Restore { // the upload is about to be removed
		written *= 2
	}
	own.RoomBytes = min(own.RoomBytes, math.MaxInt64-written) + written
	if a.need.IsRebuilt || before.Held == nil { // it was able to load the state
		own.MemoryLimit = 0
	}
	used := before.MemoryUsed
	for id, held := range own.Held {
		used += held.Memory - before.Held[id].Memory
	}
	own.MemoryUsed = min(own.MemoryUsed, used)
	return own
}
