package machines

import (
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// takeoverTime bounds the wait for the new leader of a machine.
	takeoverTime = 3 * time.Second
	// codeNoTakeover is the code of the failure after that, as for core.DefaultGroup.
	codeNoTakeover = "no_takeover"
)

// Transfer answers a core.RequestTransfer of a group other than core.DefaultGroup. The reconciler
// would undo a transfer by the group itself, so it plans a move that only names the leader.
func (o *Operations) Transfer(r core.Request) {
	o.tasks.run(r, func(ctx context.Context) {
		s, err := o.transfer(ctx, &r)
		if err != nil {
			answer.With(&r, nil, err)
			return
		}
		r.Caller.Replied(r.Token, core.Reply{
			Result: core.Result{Value: directory.Encode(core.Transfer{To: s.Leader})},
			Leader: s.Leader, Index: s.CommitIndex,
		})
	})
}

// transfer returns the status of the group under its new leader.
func (o *Operations) transfer(ctx context.Context, r *core.Request) (s core.GroupStatus, _ error) {
	t, err := core.DecodeTransfer(r.Data)
	if err != nil {
		return s, answer.Refusal(directory.CodeInvalid, "%v", err)
	}
	if err := o.config.Cluster.CatchUp(ctx); err != nil {
		return s, err
	}
	g := o.config.Cluster.Directory().Group(r.Group)
	if g == nil || g.State != directory.Ready {
		return s, core.ErrNoMachine
	}
	if s = o.statusOf(ctx, g); s.Leader == 0 {
		return s, errNoLeader(g)
	}
	to, err := o.successor(ctx, g, s.Leader, t.To)
	if err == nil && to != g.Leader {
		err = o.planLeader(ctx, &asked{user: r.User, checked: r.Checked}, g, to)
	}
	if err != nil {
		return s, err
	}
	isDone := false
	awaitTrue(ctx, takeoverTime, func() bool {
		if now := o.config.Cluster.Directory().Group(g.ID); now != nil && now.Leader == to &&
			!now.IsMoving() {
			s = o.statusOf(ctx, now)
			isDone = s.Leader == to
		}
		return isDone
	})
	if !isDone {
		return s, answer.Refusal(codeNoTakeover, "node %d does not lead machine %s yet; it takes over "+
			"as soon as it can", to, g.Name)
	}
	return s, nil
}

// planLeader plans the move that names the leader of a group, unless that would replace its others.
func (o *Operations) planLeader(
	ctx context.Context, a *asked, g *directory.Group, to core.NodeID,
) error {
	isOwn := func(m directory.Move) bool { return m.Group == g.ID }
	if g.IsMoving() || slices.ContainsFunc(o.config.Cluster.Directory().Plan, isOwn) {
		return answer.Refusal(directory.CodePending, "moves are under way; wait for them, or cancel them")
	}
	return o.change(ctx, a, directory.Change{
		Op: directory.OpPlan, Moves: []directory.Move{{Group: g.ID, Leader: to}},
	})
}

// statusOf returns the status of a replica on any node, or the zero value if none answers.
func (o *Operations) statusOf(ctx context.Context, g *directory.Group) core.GroupStatus {
	if r := o.config.Replicas.Get(g.ID); r != nil && r.Serves(g) {
		return o.config.Cluster.Group(g.ID)
	}
	if s, err := o.config.Relay.Status(ctx, g.ID); err == nil && len(s.Groups) == 1 {
		return s.Groups[0]
	}
	return core.GroupStatus{}
}

// successor checks the next leader of a group as the plan of a transfer does, or for zero chooses
// it. The present leader may be named: it need not be the desired one.
func (o *Operations) successor(
	ctx context.Context, g *directory.Group, leader, to core.NodeID,
) (core.NodeID, error) {
	if to == leader {
		return to, nil
	}
	for _, node := range o.config.Relay.Survey(ctx, []core.NodeID{leader}).Nodes {
		for _, r := range node.Replicas {
			if r.Group != g.ID || r.Role != "leader" {
				continue
			}
			plan := diagnose.PlanTransfer(r.GroupStatus, leader, to)
			if plan.Refused != "" {
				return 0, answer.Refusal(directory.CodeInvalid, "machine %s: %s", g.Name, plan.Refused)
			}
			return plan.To, nil
		}
	}
	return 0, errNoLeader(g)
}

func errNoLeader(g *directory.Group) error {
	return answer.Busy("machine " + g.Name + " has no leader")
}
