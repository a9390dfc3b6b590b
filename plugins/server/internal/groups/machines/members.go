package machines

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
)

const (
	// maxVoters is the number of voters of core.DefaultGroup beyond which a cluster with other
	// machines adds nodes as learners. Further voters would slow it down, and protect no other
	// machine.
	maxVoters = 5
	// maxNamed is the number of machines that a refusal lists.
	maxNamed = 5
	// codeUnsafe is the code of the refusal of a change that puts a machine at risk.
	codeUnsafe = "unsafe"
)

// ChangeMembers checks a core.RequestChange of core.DefaultGroup, and submits it.
func (o *Operations) ChangeMembers(r core.Request) {
	o.tasks.run(r, func(ctx context.Context) {
		if c, err := core.DecodeChange(r.Data); err == nil { // else the engine refuses it
			if err = o.recoverer.checkRemoval(ctx, c, r.Local); err == nil {
				err = o.scripts.checkVoters(ctx, c)
			}
			if err == nil {
				err = o.checkGrants(ctx, c)
			}
			if err != nil {
				answer.With(&r, nil, err)
				return
			}
			if len(o.cluster.Directory().Groups) > 0 &&
				limitVoters(&c, o.cluster.Group(core.DefaultGroup).Members) {
				r.Data = directory.Encode(c)
			}
		}
		o.replicas.Default().Service().Submit([]core.Request{r})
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
		case core.ChangeReplace:
			voters[s.By] = true
			delete(voters, s.Node)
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

// AdmitRemoval refuses a change of core.DefaultGroup that leaves a machine without a majority of
// replicas that are up, unless it is forced. Even then it must not stop a machine that works.
func AdmitRemoval(d *directory.Directory, data []byte) *core.Failure {
	c, _ := core.DecodeChange(data) // the engine refuses what cannot be decoded
	isUp := func(n directory.Node) bool { return !n.Down }
	if c.Force {
		return cmp.Or(admitForced(d, c), checkMajorities(d, c, isUp))
	}
	return checkMajorities(d, c, isUp)
}

// removedBy returns the nodes that a change removes.
func removedBy(c core.Change) (ids []core.NodeID) {
	for _, s := range c.Steps {
		if s.Op == core.ChangeRemove {
			ids = append(ids, s.Node)
		}
	}
	return ids
}

// checkMajorities refuses a change that removes a replica of a machine whose other replicas are not
// a majority that is up. A forced change passes if the machine has no such majority now either.
func checkMajorities(
	d *directory.Directory, c core.Change, isUp func(directory.Node) bool,
) *core.Failure {
	removed := removedBy(c)
	isRemoved := func(id core.NodeID) bool { return slices.Contains(removed, id) }
	isDown := func(id core.NodeID) bool { n, ok := d.Node(id); return !ok || !isUp(n) }
	for _, g := range d.Groups {
		at := slices.IndexFunc(g.Holders, isRemoved)
		if at < 0 || g.State != directory.Ready {
			continue
		}
		for _, voters := range [][]core.NodeID{g.Replicas, g.From} {
			up := slices.DeleteFunc(slices.Clone(voters), isDown)
			kept := slices.DeleteFunc(slices.Clone(up), isRemoved)
			switch {
			case len(voters) == 0 || 2*len(kept) > len(voters):
			case 2*len(up) > len(voters):
				return answer.Refusal(codeUnsafe, "machine %s would stop, with %d of its %d replicas "+
					"running: move the replica first with tidelock cluster drain %d; if that node has "+
					"just stopped, try again in a few seconds", g.Name, len(kept), len(voters),
					up[slices.IndexFunc(up, isRemoved)])
			case !c.Force:
				loss := ""
				if 2*len(kept) < len(voters) || g.IsMoving() { // else each majority includes one of them
					loss = ", and writes may be lost"
				}
				return answer.Refusal(codeUnsafe, "node %d has a replica of machine %s, which has only %d "+
					"of its %d replicas running elsewhere: start the nodes that are down; if they are gone "+
					"for good, --force gives up the replica%s", g.Holders[at], g.Name, len(kept), len(voters),
					loss)
			}
		}
	}
	return nil
}

// checkDrained refuses an unforced change that removes a node which is up and has replicas. They
// can be moved first, so that no machine is short of a replica for a while.
func checkDrained(
	d *directory.Directory, c core.Change, isUp func(directory.Node) bool,
) *core.Failure {
	for _, id := range removedBy(c) {
		if n, ok := d.Node(id); c.Force || !ok || !isUp(n) {
			continue
		}
		var names []string
		for _, g := range d.Groups {
			if slices.Contains(g.Holders, id) {
				names = append(names, g.Name)
			}
		}
		slices.Sort(names)
		if len(names) > maxNamed {
			names = append(names[:maxNamed], fmt.Sprintf("%d more", len(names)-maxNamed))
		}
		if len(names) > 0 {
			return answer.Refusal(codeUnsafe, "node %d has replicas of %s: move them first with "+
				"tidelock cluster drain %[1]d", id, english.WordSeries(names, "and"))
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
			"its replica first with tidelock cluster drain %d; if that node is lost, wait until "+
			"tidelock machine list shows it as down, and try again", g.Name, up)
}

// memberIDs returns the members of the cluster.
func memberIDs(c *cluster.State) (ids []core.NodeID) {
	for _, m := range c.Group(core.DefaultGroup).Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// presentIDs returns the members that a request asks or waits for; see cluster.State.SplitMembers.
func presentIDs(c *cluster.State) []core.NodeID {
	present, _ := c.SplitMembers()
	return present
}
