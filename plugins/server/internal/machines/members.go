package machines

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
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
)

// ChangeMembers submits a core.RequestChange of a cluster that has a directory.
func (o *Operations) ChangeMembers(r core.Request) {
	o.tasks.run(r, func(ctx context.Context) {
		if c, err := core.DecodeChange(r.Data); err == nil { // else the engine refuses it
			if err = o.recoverer.checkRemoval(ctx, c, r.Local); err == nil {
				err = o.scripts.checkVoters(ctx, c)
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

// memberIDs returns the members of the cluster.
func memberIDs(c *cluster.State) (ids []core.NodeID) {
	for _, m := range c.Group(core.DefaultGroup).Members {
		ids = append(ids, m.ID)
	}
	return ids
}
