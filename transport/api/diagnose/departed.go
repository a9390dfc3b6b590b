package diagnose

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// This file is about departed learners. With discovery, each host that was replaced leaves one for
// a day: a learner that answers nobody, and holds no replica. No request depends on it.

// isSilentLearner reports whether a learner answers neither this client nor a leader that heals.
func (v *View) isSilentLearner(r *Replica) bool {
	if !v.Heals() || r.Member == nil {
		return false
	}
	runs := r.Member.Alive || r.Group != nil || r.Node.refuses()
	return r.Member.Role == "learner" && !r.isVoter() && !runs
}

// holders returns the nodes that hold a replica of a machine, are to get one, or have one that a
// drop waits for, by the census.
func (v *View) holders() map[core.NodeID]bool {
	holds := map[core.NodeID]bool{}
	for _, g := range v.census.Directory.Groups {
		switch {
		case g.State != directory.Dropped:
			for _, id := range slices.Concat(g.Replicas, g.From, g.Holders) {
				holds[id] = true
			}
		case g.MayAdmit():
			for _, r := range g.Removed {
				holds[r.Node] = true
			}
		}
	}
	return holds
}

// departed returns the departed learners. Without a census, any learner may hold replicas.
func (v *View) departed() (list []*Replica) {
	if v.census == nil {
		return nil
	}
	holds := v.holders()
	for _, r := range v.Replicas {
		isSilent := v.isSilentLearner(r) || v.Leader == nil && v.isDepartedForWitness(r)
		if isSilent && !holds[r.ID] && !v.isSurveyed(r.ID) {
			list = append(list, r)
		}
	}
	return list
}

func (v *View) isDepartedForWitness(r *Replica) bool {
	return v.witness != nil && r.Group == nil &&
		slices.Contains(causes(v.witness.Findings, r.ID), causeLearnerGone.name)
}

// withoutDeparted returns the view that the rules check, in which no departed learner is a member.
func (v *View) withoutDeparted() *View {
	w := *v
	w.gone = v.departed()
	w.Replicas = slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		return slices.Contains(w.gone, r)
	})
	return &w
}

var causeLearnerGone = declareCause(cause{
	name: "learner_gone", severity: Warning, subject: subjectHealing,
	page: "docs/operate/nodes.md#healing",
	meaning: "A learner is silent and holds no replica, as after the replacement of its host. It " +
		"blocks `cluster upgrade` and `log purge`.",
})

// goneLearners reports all departed learners in one finding.
func goneLearners(v *View) []Finding {
	if len(v.gone) == 0 {
		return nil
	}
	f := finding(Warning, causeLearnerGone, v.gone, "%s without replicas (%s) can hold up cluster "+
		"upgrade and log purge", english.Plural(len(v.gone), "silent learner", ""), namesOfFirst(v.gone))
	f.saw("a learner that returns is a spare again; a leader that has not heard one for 24 hours " +
		"removes it, unless it is drained, or ran with --learner or --id")
	remove := run("tidelock cluster remove")
	for _, id := range f.Nodes {
		remove.Command = append(remove.Command, fmt.Sprint(id))
	}
	f.adviseIf(when(ifHostsGone, f.Nodes, "the hosts are gone for good"), remove)
	f.adviseIf(when(ifChosen, f.Nodes, "a host still exists"),
		do(actStart, "start its node as before").at(f.Nodes...))
	return []Finding{f}
}

// namesOfFirst is names for at most maxNamed replicas.
func namesOfFirst(list []*Replica) string {
	if len(list) > maxNamed {
		return fmt.Sprintf("node %d and %d more", list[0].ID, len(list)-1)
	}
	return names(list)
}
