package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// setMachine implements directory.Set. It places the replicas before it changes anything, so that a
// request for an impossible number leaves the size limit as it is.
func (mv *mover) setMachine(ctx context.Context, a *asked) (any, error) {
	if a.Name == core.DefaultMachine {
		if mv.replicas.Default().Contract().Sized == nil {
			return nil, session.NotSized()
		}
		return nil, mv.setMaxSize(ctx, a, core.DefaultGroup)
	}
	g := mv.cluster.Directory().Find(a.Name, directory.Ready)
	switch {
	case g != nil:
	case mv.cluster.Directory().Find(a.Name, directory.Creating) != nil:
		return nil, answer.Refusal(directory.CodePending, "machine %s is being created", a.Name)
	case mv.cluster.Directory().Awaited(a.Name) != nil:
		return nil, answer.Refusal(directory.CodePending, "machine %s is not restored yet", a.Name)
	default:
		return nil, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	move, err := mv.planMove(ctx, g, a)
	if err == nil && move != nil {
		_, err = move()
	}
	if err == nil && a.MaxSize != nil {
		err = mv.setMaxSize(ctx, a, g.ID)
	}
	if err == nil && move != nil {
		err = mv.begin(ctx, a, move)
		if f, ok := errors.AsType[*core.Failure](err); ok && a.MaxSize != nil {
			err = answer.Refusal(f.Code, "the size limit is set, but not the replicas: %s", f.Message)
		}
	}
	if err != nil {
		return nil, err
	}
	return cmp.Or(mv.cluster.Directory().Group(g.ID), g), nil
}

// placer returns the change that begins a move, given the directory that this node has by then.
type placer func() (directory.Change, error)

// begin commits a move. Small ones run side by side, so each has to see the room that the previous
// one has taken.
func (mv *mover) begin(ctx context.Context, a *asked, move placer) error {
	select {
	case mv.placing <- struct{}{}:
		defer func() { <-mv.placing }()
	case <-ctx.Done():
		return core.ErrBusy
	}
	c, err := move()
	if err != nil {
		return err
	}
	return mv.editor.change(ctx, a, c)
}

// planMove returns the move to the nodes or the number of replicas of a request, or nil if none is
// needed.
func (mv *mover) planMove(ctx context.Context, g *directory.Group, a *asked) (placer, error) {
	c := directory.Change{Op: directory.OpResize, Group: g.ID, Epoch: g.Epoch}
	replicas := cmp.Or(len(a.Nodes), a.Replicas)
	isNew := func(id core.NodeID) bool { return !slices.Contains(g.Replicas, id) }
	isReached := replicas == len(g.Replicas) && !g.Cancelled && !slices.ContainsFunc(a.Nodes, isNew)
	switch level := mv.cluster.Group(core.DefaultGroup).FeatureLevel; {
	case a.Wanted != 0 && (!isReached || a.Wanted <= replicas || level < core.LevelWantedAgain):
		return nil, answer.Refusal(directory.CodeInvalid, "wanted_replicas needs feature level %d, and "+
			"the lower number of replicas that machine %s has", core.LevelWantedAgain, g.Name)
	case isReached && max(g.Wanted, a.Wanted) > replicas:
		c.Op, c.Wanted = directory.OpAccept, a.Wanted
		return func() (directory.Change, error) { return c, nil }, nil
	case isReached || replicas == 0:
		return nil, nil
	}
	if a.Nodes != nil {
		c.Op = directory.OpMove
	}
	mv.awaitDeletions(ctx, g.ID, a.Nodes)
	facts := mv.inventory.gatherIn(ctx, scope{Brief: true, Group: g.ID}, false)
	c.Small = facts.IsSmall(g.ID)
	return func() (_ directory.Change, err error) {
		d := mv.cluster.Directory()
		switch {
		case g.IsMoving() || d.HasLost(g.Replicas):
			return c, answer.Refusal(directory.CodePending,
				"machine %s is in another move; wait for that, or cancel it", g.Name)
		case a.Nodes != nil:
			c.Replicas, c.Leader, err = placement.MoveTo(d, facts, g, a.Nodes)
		default:
			c.Replicas, c.Leader, err = placement.Resize(d, facts, g, replicas)
		}
		if err != nil {
			err = mv.inventory.unplaceable(ctx, d, fmt.Errorf("machine %s: %w", g.Name, err))
		}
		return c, err
	}, nil
}

// awaitDeletions waits a moment for nodes that have just left a group, and are to join it again, to
// delete their replicas. Until then the directory refuses the move.
func (mv *mover) awaitDeletions(ctx context.Context, id core.GroupID, nodes []core.NodeID) {
	awaitTrue(ctx, announceTime, func() bool {
		g := mv.cluster.Directory().Group(id)
		return g == nil || !slices.ContainsFunc(g.Removed, func(r directory.Removal) bool {
			return slices.Contains(nodes, r.Node)
		})
	})
}

// setMaxSize commits the size limit of a request in the log of its machine.
func (mv *mover) setMaxSize(ctx context.Context, a *asked, g core.GroupID) error {
	stamp := access.Stamp{Content: access.OfSizeLimit, User: a.user, Checked: a.checked}
	limit := directory.Encode(session.SizeLimit{Machine: a.Name, Bytes: *a.MaxSize})
	_, err := new(api.Sender).Do(ctx, mv.router(), core.Request{
		Group: g, Kind: core.RequestStamped, Data: append(stamp.Append(nil), limit...),
	}, api.Retry{NoLeader: true, Busy: true, Reserve: setReserve, Timeout: setTime})
	if errors.Is(err, core.ErrNotLeader) || errors.Is(err, api.ErrNoLeader) {
		return answer.Busy("machine " + a.Name + " has no leader")
	}
	return err
}

// The entry of a size limit may take setTime, of which an attempt needs setReserve.
const setTime, setReserve = 2 * cluster.CatchUpLimit, cluster.CatchUpLimit / 2
