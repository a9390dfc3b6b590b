package machines

import (
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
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
		s, err := o.mover.transfer(ctx, &r)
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
func (mv *mover) transfer(ctx context.Context, r *core.Request) (s core.GroupStatus, _ error) {
	t, err := core.DecodeTransfer(r.Data)
	if err != nil {
		return s, answer.Refusal(directory.CodeInvalid, "%v", err)
	}
	if err := mv.cluster.CatchUp(ctx); err != nil {
		return s, err
	}
	g := mv.cluster.Directory().Group(r.Group)
	if g == nil || g.State != directory.Ready {
		return s, core.ErrNoMachine
	}
	if s = mv.statusOf(ctx, g); s.Leader == 0 {
		return s, errNoLeader(g)
	}
	to, err := mv.successor(ctx, g, s.Leader, t.To)
	if err == nil && to != g.Leader {
		err = mv.planLeader(ctx, &asked{user: r.User, checked: r.Checked}, g, to)
	}
	if err != nil {
		return s, err
	}
	isDone := false
	awaitTrue(ctx, takeoverTime, func() bool {
		if now := mv.cluster.Directory().Group(g.ID); now != nil && now.Leader == to &&
			!now.IsMoving() {
			s = mv.statusOf(ctx, now)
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
func (mv *mover) planLeader(
	ctx context.Context, a *asked, g *directory.Group, to core.NodeID,
) error {
	isOwn := func(m directory.Move) bool { return m.Group == g.ID }
	if g.IsMoving() || slices.ContainsFunc(mv.cluster.Directory().Plan, isOwn) {
		return answer.Refusal(directory.CodePending, "moves are under way; wait for them, or cancel them")
	}
	return mv.editor.change(ctx, a, directory.Change{
		Op: directory.OpPlan, Moves: []directory.Move{{Group: g.ID, Leader: to}},
	})
}

// statusOf returns the status of a replica on any node, or the zero value if none answers.
func (mv *mover) statusOf(ctx context.Context, g *directory.Group) core.GroupStatus {
	if r := mv.replicas.Get(g.ID); r != nil && r.Serves(g) {
		return mv.cluster.Group(g.ID)
	}
	if s, err := mv.relay.Status(ctx, g.ID); err == nil && len(s.Groups) == 1 {
		return s.Groups[0]
	}
	return core.GroupStatus{}
}

// successor checks the next leader of a group as the plan of a transfer does, or for zero chooses
// it. The present leader may be named: it need not be the desired one.
func (mv *mover) successor(
	ctx context.Context, g *directory.Group, leader, to core.NodeID,
) (core.NodeID, error) {
	if to == leader {
		return to, nil
	}
	for _, node := range mv.relay.Survey(ctx, []core.NodeID{leader}).Nodes {
		for _, r := range node.Replicas {
			if r.Group != g.ID || r.Role != "leader" {
				continue
			}
			plan := diagnose.PlanTransfer(r.GroupStatus, leader, to)
			if plan.Refused != "" {
				return 0, answer.Refusal(directory.CodeInvalid, "machine %s: %s", g.Name, plan.Refused)
			}
			isSlow := func(m core.MemberStatus) bool { return m.ID == plan.To && m.Yields }
			if slices.ContainsFunc(r.Members, isSlow) {
				return 0, answer.Refusal(directory.CodeInvalid, "machine %s: node %d has handed over "+
					"because its disk is slow; it may lead again after 10 minutes, or after a restart",
					g.Name, plan.To)
			}
			return plan.To, nil
		}
	}
	return 0, errNoLeader(g)
}

func errNoLeader(g *directory.Group) error {
	return answer.Busy("machine " + g.Name + " has no leader")
}
