package change

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// codeUnsafe is the code of the refusal of a change that puts the cluster or a machine at risk.
const codeUnsafe = "unsafe"

// mayNeedMoves reports whether a removal may have been refused because of replicas.
func mayNeedMoves(c core.Change, err error) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && f.Code == codeUnsafe && !c.Force && c.Steps[0].Op == core.ChangeRemove
}

// moveAndRemove moves the replicas off the nodes of a refused removal, and repeats it. It returns
// the refusal, and moves nothing, if moves cannot help.
func moveAndRemove(
	ctx, moving context.Context, o Options, s *connect.Session, refusal error,
) (report core.ChangeReport, reply client.Reply, err error) {
	var leaving []core.NodeID
	for _, step := range o.Change.Steps {
		leaving = append(leaving, step.Node)
	}
	err = refusal // it stands for a user who may not read the directory
	_ = o.WithDirectory(func(c *client.Client) error {
		d, unread := c.Machines(ctx)
		if unread != nil || !hasReplicas(d, leaving) {
			return nil
		}
		if report, reply, err = planVoters(ctx, s, leaving); err != nil {
			return nil
		}
		leaving = slices.DeleteFunc(leaving, func(id core.NodeID) bool { // some may have left already
			return len(among(report.Members, []core.NodeID{id})) == 0
		})
		isMovable := canMove(d, leaving, report.Members)
		report.Members = slices.DeleteFunc(report.Members, func(m core.MemberStatus) bool {
			return slices.Contains(leaving, m.ID)
		})
		switch {
		case report.Refused != "" && o.Change.Plan:
		case report.Refused != "" && !wouldStop(report):
			err = &core.Failure{Code: codeUnsafe, Message: report.Refused + "; --force accepts the risk"}
		case report.Refused != "":
			err = &core.Failure{Code: codeUnsafe, Message: report.Refused}
		case !isMovable:
			err = refusal
		default:
			status, _ := glance(ctx, s) // without it, all members count
			staying := withoutDead(report.Members, d, status.Discovery)
			var reduced []*directory.Group
			if reduced, err = reduce(moving, o, c, d, leaving, staying); err == nil {
				err = drain(moving, o, c, d, leaving)
			}
			keepWanted(context.WithoutCancel(moving), o, c, reduced, fitting(staying))
		}
		return nil
	})
	if err != nil && moving.Err() != nil {
		err = fmt.Errorf("no node was removed yet; run the command again: %w", err)
	}
	if err != nil || o.Change.Plan {
		return report, reply, err
	}
	return s.Change(ctx, withSuccessor(ctx, s, o.Change))
}

// absentAmong returns the nodes of a removal that are no members. Their removal succeeds if they
// were members once, so a mistyped id would otherwise go unnoticed.
func absentAmong(ctx context.Context, s *connect.Session, c core.Change) (ids []core.NodeID) {
	if c.Steps[0].Op != core.ChangeRemove {
		return nil
	}
	status, _ := glance(ctx, s) // the change reports a cluster that does not answer
	g, isKnown := status.Group(core.DefaultGroup)
	for _, step := range c.Steps {
		if isKnown && len(among(g.Members, []core.NodeID{step.Node})) == 0 {
			ids = append(ids, step.Node)
		}
	}
	return ids
}

// withSuccessor adds to the removal of one voter the promotion of the spare that the leader would
// promote afterwards. The cluster then never has fewer voters.
func withSuccessor(ctx context.Context, s *connect.Session, c core.Change) core.Change {
	if len(c.Steps) != 1 || c.Steps[0].Op != core.ChangeRemove {
		return c
	}
	status, _ := glance(ctx, s) // the change reports a cluster that does not answer
	c.Steps = slices.Concat(c.Steps, successorOf(c.Steps[0].Node, &status))
	return c
}

// successorOf returns the promotion of the spare that a leader has for a voter, if it has one.
func successorOf(voter core.NodeID, leader *core.NodeStatus) []core.ChangeStep {
	if d := leader.Discovery; d != nil && d.Successors[voter] != 0 {
		return []core.ChangeStep{{Op: core.ChangePromote, Node: d.Successors[voter], Now: true}}
	}
	return nil
}

// planVoters returns the plan of a change that leaves the same voters as a removal, but keeps all
// members, so that replicas do not matter. The promotion of a learner changes no voter at once.
func planVoters(
	ctx context.Context, s *connect.Session, leaving []core.NodeID,
) (core.ChangeReport, client.Reply, error) {
	status, err := glance(ctx, s)
	if err != nil {
		return core.ChangeReport{}, client.Reply{}, err
	}
	g, _ := status.Group(core.DefaultGroup)
	plan := core.Change{Plan: true}
	for _, id := range leaving {
		step := core.ChangeStep{Op: core.ChangeDemote, Node: id}
		if m := among(g.Members, []core.NodeID{id}); len(m) == 0 {
			step.Op = core.ChangeRemove // refused, unless the node has left already
		} else if m[0].Role == "learner" {
			step.Op = core.ChangePromote
		}
		plan.Steps = append(plan.Steps, step)
	}
	if len(leaving) == 1 {
		plan.Steps = append(plan.Steps, successorOf(leaving[0], &status)...)
	}
	return s.Change(ctx, plan)
}

// holds reports whether one of some nodes has a replica of a group.
func holds(g *directory.Group, nodes []core.NodeID) bool {
	return slices.ContainsFunc(nodes, func(id core.NodeID) bool {
		return slices.Contains(g.Holders, id)
	})
}

// hasReplicas reports whether one of some nodes has a replica of any machine.
func hasReplicas(d *directory.Directory, nodes []core.NodeID) bool {
	return slices.ContainsFunc(d.Groups, func(g *directory.Group) bool { return holds(g, nodes) })
}

// canMove reports whether each machine on the leaving nodes has the majority that a move needs.
func canMove(d *directory.Directory, leaving []core.NodeID, members []core.MemberStatus) bool {
	return !slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
		up := slices.DeleteFunc(among(members, g.Replicas), isSilent)
		return g.State == directory.Ready && holds(g, leaving) && 2*len(up) <= len(g.Replicas)
	})
}

func isSilent(m core.MemberStatus) bool { return !m.Alive }

// withoutDead leaves out the silent learners without replicas, which replaced hosts leave behind in
// a cluster that heals. They can take no replica, and no move waits for them.
func withoutDead(
	members []core.MemberStatus, d *directory.Directory, discovery *core.DiscoveryStatus,
) []core.MemberStatus {
	if discovery == nil || discovery.ReplacesNone {
		return members
	}
	return slices.DeleteFunc(slices.Clone(members), func(m core.MemberStatus) bool {
		n, isKnown := d.Node(m.ID)
		isDown := isSilent(m) && (n.Down || !isKnown)
		return m.Role == "learner" && isDown && !hasReplicas(d, []core.NodeID{m.ID})
	})
}

// fitting returns the largest odd number of replicas that some members can hold.
func fitting(members []core.MemberStatus) int { return (len(members) - 1) | 1 }

// reduce gives each machine on the leaving nodes that has more replicas than members stay the
// fitting number. It refuses to leave such a machine with a single replica. It returns the groups
// that it has begun to change, as they were before, also with an error.
func reduce(
	ctx context.Context, o Options, c *client.Client, d *directory.Directory,
	leaving []core.NodeID, staying []core.MemberStatus,
) (reduced []*directory.Group, err error) {
	n := fitting(staying)
	for _, g := range d.Groups {
		if g.State != directory.Ready || !holds(g, leaving) || len(g.Replicas) <= len(staying) {
			continue
		}
		if n == 1 {
			return nil, &core.Failure{Code: codeUnsafe, Message: fmt.Sprintf("machine %s has %d replicas, "+
				"and too few nodes would remain for more than one; add another node first, or give up the "+
				"other copies with tidelock machine set %[1]s --replicas 1", g.Name, len(g.Replicas))}
		}
		if at := slices.IndexFunc(staying, isSilent); at >= 0 {
			return nil, &core.Failure{Code: codeUnsafe, Message: fmt.Sprintf("machine %s would need fewer "+
				"replicas, and node %d does not answer; start or remove that node first", g.Name,
				staying[at].ID)}
		}
		quote.Fprintf(o.Err, "too few nodes remain, so machine %s goes from %d replicas to %d\n", g.Name,
			len(g.Replicas), n)
		if o.Change.Plan {
			continue
		}
		reduced = append(reduced, g)
		if _, err := c.SetMachine(ctx, g.Name, client.MachineSettings{Replicas: n}); err != nil {
			return reduced, err
		}
	}
	return reduced, nil
}

// keepWanted has reduced groups grow back with the cluster. It follows the drain, because until
// then they would grow back onto the leaving nodes. It fails below core.LevelWantedAgain.
func keepWanted(
	ctx context.Context, o Options, c *client.Client, reduced []*directory.Group, replicas int,
) {
	for _, g := range reduced {
		s := client.MachineSettings{Replicas: replicas, Wanted: g.WantedReplicas()}
		limited, cancel := context.WithTimeout(ctx, o.Timeout) // it would wait for a stalled move
		_, err := c.SetMachine(limited, g.Name, s)
		cancel()
		if err != nil {
			quote.Fprintf(o.Err, "after adding nodes, run tidelock machine set %s --replicas %d\n", g.Name,
				s.Wanted)
		}
	}
}

// drain moves all replicas off the leaving nodes.
func drain(
	ctx context.Context, o Options, c *client.Client, d *directory.Directory, leaving []core.NodeID,
) error {
	isIdle := func(id core.NodeID) bool { return !hasReplicas(d, []core.NodeID{id}) }
	idle := slices.DeleteFunc(slices.Clone(leaving), func(id core.NodeID) bool { return !isIdle(id) })
	// Nodes without replicas come first: once drained, they get none from the others.
	for _, id := range append(idle, slices.DeleteFunc(slices.Clone(leaving), isIdle)...) {
		if !isIdle(id) {
			quote.Fprintf(o.Err, "the replicas of node %d move to other nodes first\n", id)
		}
		if o.Change.Plan {
			continue
		}
		if err := Drain(ctx, o.Options, c, id); err != nil {
			return err
		}
	}
	return nil
}
