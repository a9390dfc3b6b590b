package machines

import (
	"cmp"
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
)

// unknownDisk stands for the disk of a node that has not announced itself.
const unknownDisk core.DiskID = 1

// mover changes machines that exist: the nodes of their replicas, their leaders and their settings.
type mover struct {
	cluster   *cluster.State
	replicas  *replicas.Set
	relay     *relay.Relay
	router    func() core.Service
	editor    *editor
	inventory *inventory

	placing chan struct{} // capacity 1; full while the move of a machine is checked and committed
}

func newMover(c Config, ed *editor, in *inventory) *mover {
	return &mover{
		cluster: c.Cluster, replicas: c.Replicas, relay: c.Relay, router: c.Router,
		editor: ed, inventory: in, placing: make(chan struct{}, 1),
	}
}

// rebalance implements directory.Rebalance.
func (mv *mover) rebalance(ctx context.Context, a *asked) (any, error) {
	if !mv.cluster.Directory().IsEnabled() {
		return []directory.Move{}, nil
	}
	f := mv.inventory.gatherIn(ctx, scope{}, false)
	return mv.plan(ctx, a, placement.Rebalance(mv.cluster.Directory(), f), 0)
}

// relief implements directory.Relief.
func (mv *mover) relief(ctx context.Context, _ *asked) (any, error) {
	var f placement.Facts
	if mv.cluster.Directory().IsEnabled() {
		f = mv.inventory.factsIn(ctx, scope{})
	}
	return placement.Relief(mv.cluster.Directory(), f), nil
}

// drain implements directory.Drain.
func (mv *mover) drain(ctx context.Context, a *asked) (any, error) {
	s := mv.cluster.Group(core.DefaultGroup)
	at := slices.IndexFunc(s.Members, func(m core.MemberStatus) bool { return m.ID == a.Node })
	switch isEnabled := mv.cluster.Directory().IsEnabled(); {
	case at < 0:
		return nil, answer.Refusal(directory.CodeNotFound, "node %d is not a member", a.Node)
	case !isEnabled && a.Plan:
		return []directory.Move{}, nil
	case !isEnabled:
		if err := mv.editor.change(ctx, a, directory.Change{Op: directory.OpEnable}); err != nil {
			return nil, err
		}
	}
	_, isKnown := mv.cluster.Directory().Node(a.Node)
	if !isKnown { // it has never had a replica
		if err := mv.announce(ctx, a, s.Members[at]); err != nil {
			return nil, err
		}
		return mv.plan(ctx, a, nil, a.Node)
	}
	f := mv.inventory.gatherIn(ctx, scope{}, false)
	d := mv.cluster.Directory()
	moves, err := placement.Drain(d, f, a.Node)
	if err != nil {
		return nil, mv.inventory.unplaceable(ctx, d, err)
	}
	return mv.plan(ctx, a, moves, a.Node)
}

// announce adds a member to the directory in its place, unless the request only asks for a plan.
// The node corrects its zone and its disk as soon as it follows the directory.
func (mv *mover) announce(ctx context.Context, a *asked, m core.MemberStatus) error {
	if a.Plan {
		return nil
	}
	return mv.editor.change(ctx, a,
		directory.Change{Op: directory.OpAnnounce, Node: m.ID, Disk: cmp.Or(m.Disk, unknownDisk)})
}

// plan begins moves, unless the request only asks for them. drained may be zero.
func (mv *mover) plan(
	ctx context.Context, a *asked, moves []directory.Move, drained core.NodeID,
) (any, error) {
	if !a.Plan {
		c := directory.Change{Op: directory.OpPlan, Moves: moves, Node: drained}
		if err := mv.editor.change(ctx, a, c); err != nil {
			return nil, err
		}
	}
	return append([]directory.Move{}, moves...), nil
}

// cancelMoves implements directory.Cancel.
func (mv *mover) cancelMoves(ctx context.Context, a *asked) (any, error) {
	d := mv.cluster.Directory()
	if !d.IsEnabled() {
		return nil, nil
	}
	if _, isKnown := d.Node(a.Node); !isKnown && slices.Contains(memberIDs(mv.cluster), a.Node) {
		a.Node = 0 // it was never drained
	}
	return nil, mv.editor.change(ctx, a, directory.Change{Op: directory.OpCancel, Node: a.Node})
}
