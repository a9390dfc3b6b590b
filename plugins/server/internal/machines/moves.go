package machines

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
)

const (
	// maxVoters is the number of voters of core.DefaultGroup beyond which a cluster with other
	// machines adds nodes as learners. Further voters would slow it down, and protect no other
	// machine.
	maxVoters = 5
	// maxNamed is the number of machines that a refusal lists.
	maxNamed = 5
	// codeUnsafe is the code of the refusal of a change that can be forced.
	codeUnsafe = "unsafe"
	// unknownDisk stands for the disk of a node that has not announced itself.
	unknownDisk core.DiskID = 1
)

// rebalance implements directory.Rebalance.
func (o *Operations) rebalance(ctx context.Context, a *asked) (any, error) {
	if !o.config.Cluster.Directory().IsEnabled() {
		return []directory.Move{}, nil
	}
	f := o.gather(ctx, false)
	return o.plan(ctx, a, placement.Rebalance(o.config.Cluster.Directory(), f), 0)
}

// drain implements directory.Drain. Below core.LevelDirectory there is no place to record it, and
// no replica to move.
func (o *Operations) drain(ctx context.Context, a *asked) (any, error) {
	s := o.config.Cluster.Group(core.DefaultGroup)
	at := slices.IndexFunc(s.Members, func(m core.MemberStatus) bool { return m.ID == a.Node })
	switch isEnabled := o.config.Cluster.Directory().IsEnabled(); {
	case at < 0:
		return nil, answer.Refusal(directory.CodeNotFound, "node %d is not a member", a.Node)
	case !isEnabled && (a.Plan || s.FeatureLevel < core.LevelDirectory):
		return []directory.Move{}, nil
	case !isEnabled:
		if err := o.change(ctx, a, directory.Change{Op: directory.OpEnable}); err != nil {
			return nil, err
		}
	}
	_, isKnown := o.config.Cluster.Directory().Node(a.Node)
	if !isKnown { // it has never had a replica
		if err := o.announce(ctx, a, s.Members[at]); err != nil {
			return nil, err
		}
		return o.plan(ctx, a, nil, a.Node)
	}
	f := o.gather(ctx, false)
	d := o.config.Cluster.Directory()
	moves, err := placement.Drain(d, f, a.Node)
	if err != nil {
		return nil, o.unplaceable(ctx, d, err)
	}
	return o.plan(ctx, a, moves, a.Node)
}

// announce adds a member to the directory in its place, unless the request only asks for a plan.
// The node corrects its zone and its disk as soon as it follows the directory.
func (o *Operations) announce(ctx context.Context, a *asked, m core.MemberStatus) error {
	if a.Plan {
		return nil
	}
	return o.change(ctx, a,
		directory.Change{Op: directory.OpAnnounce, Node: m.ID, Disk: cmp.Or(m.Disk, unknownDisk)})
}

// plan begins moves, unless the request only asks for them. drained may be zero.
func (o *Operations) plan(
	ctx context.Context, a *asked, moves []directory.Move, drained core.NodeID,
) (any, error) {
	if !a.Plan {
		c := directory.Change{Op: directory.OpPlan, Moves: moves, Node: drained}
		if err := o.change(ctx, a, c); err != nil {
			return nil, err
		}
	}
	return append([]directory.Move{}, moves...), nil
}

// cancelMoves implements directory.Cancel.
func (o *Operations) cancelMoves(ctx context.Context, a *asked) (any, error) {
	d := o.config.Cluster.Directory()
	if !d.IsEnabled() {
		return nil, nil
	}
	if _, isKnown := d.Node(a.Node); !isKnown && slices.Contains(o.members(), a.Node) {
		a.Node = 0 // it was never drained
	}
	return nil, o.change(ctx, a, directory.Change{Op: directory.OpCancel, Node: a.Node})
}

// ChangeMembers submits a core.RequestChange of a cluster that has a directory.
func (o *Operations) ChangeMembers(r core.Request) {
	o.tasks.run(r, func(ctx context.Context) {
		if c, err := core.DecodeChange(r.Data); err == nil { // else the engine refuses it
			if err = o.checkRemoval(ctx, c, r.Local); err == nil {
				err = o.checkVoters(ctx, c)
			}
			if err != nil {
				answer.With(&r, nil, err)
				return
			}
			if len(o.config.Cluster.Directory().Groups) > 0 &&
				limitVoters(&c, o.config.Cluster.Group(core.DefaultGroup).Members) {
				r.Data = directory.Encode(c)
			}
		}
		o.config.Replicas.Default().Service().Submit([]core.Request{r})
	})
}

// limitVoters turns the nodes that a change would add beyond maxVoters into learners, and reports
// whether there are any. An operator can still promote them.
func limitVoters(c *core.Change, members []core.MemberStatus) (isChanged bool) {
	voters := map[core.NodeID]bool{}
	for _, m := range members {
		if m.Role == "voter" || m.Role == "joining" {
			voters[m.ID] = true
		}
	}
	for _, s := range c.Steps {
		switch s.Op {
		case core.ChangePromote:
			voters[s.Node] = true
		case core.ChangeRemove, core.ChangeDemote:
			delete(voters, s.Node)
		}
	}
	for i := range c.Steps {
		switch s := &c.Steps[i]; {
		case s.Op != core.ChangeAdd || s.Learner:
		case len(voters) < maxVoters:
			voters[s.Node] = true
		default:
			s.Learner, isChanged = true, true
		}
	}
	return isChanged
}

// AdmitRemoval refuses a change of core.DefaultGroup that removes a node with replicas, unless it
// is forced. Even then it must not take the majority of a machine that could be moved instead.
func AdmitRemoval(d *directory.Directory, data []byte) *core.Failure {
	c, _ := core.DecodeChange(data) // the engine refuses what cannot be decoded
	if c.Force {
		return admitForced(d, c)
	}
	for _, s := range c.Steps {
		if s.Op != core.ChangeRemove {
			continue
		}
		var names []string
		for _, g := range d.Groups {
			if slices.Contains(g.Holders, s.Node) {
				names = append(names, g.Name)
			}
		}
		slices.Sort(names)
		if len(names) > maxNamed {
			names = append(names[:maxNamed], fmt.Sprintf("and %d more", len(names)-maxNamed))
		}
		if len(names) > 0 {
			return answer.Refusal(codeUnsafe,
				"node %d has replicas of %s: move them first with raft-client "+
					"cluster drain %[1]d; if the node is lost, the removal can be forced", s.Node,
				strings.Join(names, ", "))
		}
	}
	return nil
}

// admitForced refuses a change after which a machine lacks a majority only because nodes that are
// up were removed.
func admitForced(d *directory.Directory, c core.Change) *core.Failure {
	g, up := d.Endangered(c, func(n directory.Node) bool { return !n.Down })
	if g == nil {
		return nil
	}
	return answer.Refusal(directory.CodeInvalid,
		"machine %s would lose its majority permanently: move "+
			"its replica first with raft-client cluster drain %d; if that node is lost, wait until "+
			"raft-client machine list shows it as down, and try again", g.Name, up)
}
