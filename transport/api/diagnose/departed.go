package diagnose

import (
	"fmt"
	"slices"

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
		"blocks `cluster upgrade` and `log purge`, and before that upgrade it can block `machine drop`.",
})

// goneLearners reports all departed learners in one finding.
func goneLearners(v *View) []Finding {
	if len(v.gone) == 0 {
		return nil
	}
	effect := "nothing depends on"
	if held := v.heldByDeparted(); held != nil {
		effect = fmt.Sprintf("below feature level %d, a drop of %s would wait for", core.LevelExactDrops,
			machineNames(held))
	}
	f := finding(Warning, causeLearnerGone, v.gone, "%s without replicas: %s %s",
		count(len(v.gone), "silent learner"), effect, namesOfFirst(v.gone))
	f.saw("a learner that returns is a spare again; from feature level %d on, a leader that has not "+
		"heard one for 24 hours removes it, unless it is drained, or ran with --learner or --id",
		core.LevelTransient)
	v.adviseOnDeparted(&f, "to end this warning now, and before cluster upgrade")
	return []Finding{f}
}

// adviseOnDeparted adds the remedies after which no learner is departed.
func (v *View) adviseOnDeparted(f *Finding, purpose string) {
	nodes, remove := ids(v.gone), run("raft-client cluster remove")
	for _, id := range nodes {
		remove.Command = append(remove.Command, fmt.Sprint(id))
	}
	f.adviseIf(when(ifHostsGone, nodes, "the hosts are permanently gone"),
		remove.saying("%s", purpose))
	f.adviseIf(when(ifChosen, nodes, "a host still exists"),
		do(actStart, "start its node as before").at(nodes...))
}

// prepareUpgrades puts the remedies for departed learners before each remedy that runs cluster
// upgrade, which needs an answer from every member.
func (v *View) prepareUpgrades(findings []Finding) {
	upgrades := func(r Remedy) bool {
		return slices.ContainsFunc(r.Steps, func(s Step) bool {
			return len(s.Command) > 2 && s.Command[1] == "cluster" && s.Command[2] == "upgrade"
		})
	}
	for i := range findings {
		f := &findings[i]
		remedies, at := f.Remedies, slices.IndexFunc(f.Remedies, upgrades)
		if at < 0 || len(v.gone) == 0 {
			continue
		}
		f.saw("cluster upgrade fails while a learner is silent: %s", namesOfFirst(v.gone))
		f.Remedies, f.Next = nil, nil
		for k, r := range remedies {
			if k == at {
				v.adviseOnDeparted(f, "first remove the silent learners")
			}
			f.Advise(r)
		}
	}
}

// heldByDeparted returns the machines whose drop would wait for departed learners. Below
// core.LevelExactDrops, the replicas that have moved away count until they are deleted.
func (v *View) heldByDeparted() (names []string) {
	if v.Leader == nil || v.Leader.Group.FeatureLevel >= core.LevelExactDrops {
		return nil
	}
	for _, m := range v.machines {
		undeleted := slices.DeleteFunc(ids(v.gone), func(id core.NodeID) bool {
			_, isRemoved := m.group.Removal(id)
			return !isRemoved
		})
		if 2*len(undeleted) > len(m.group.Replicas) {
			names = append(names, m.group.Name)
		}
	}
	return names
}

// dropsWaitingFor returns the dropped machines that may serve until a node deletes its replica.
func (v *View) dropsWaitingFor(id core.NodeID) (names []string) {
	if v.census == nil {
		return nil
	}
	for _, g := range v.groups(directory.Dropped) {
		if _, isRemoved := g.Removal(id); isRemoved && g.MayAdmit() {
			names = append(names, g.Name)
		}
	}
	return names
}

// namesOfFirst is names for at most maxNamed replicas.
func namesOfFirst(list []*Replica) string {
	if len(list) > maxNamed {
		return names(list[:maxNamed]) + ", …"
	}
	return names(list)
}
