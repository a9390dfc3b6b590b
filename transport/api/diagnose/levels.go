package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has the rules for the feature level of the cluster.

var causeNotUpgraded = declareCause(cause{
	name: "not_upgraded", severity: errorOrWarning, subject: subjectMembers,
	page: "docs/operate/upgrade.md",
	meaning: "The cluster is below the feature level that its nodes support. It is an error if a " +
		"node takes no commands for that reason.",
})

// notUpgraded detects a cluster whose members all answer and support a higher feature level than it
// has. An upgrade needs an answer of every member, also of a departed one, and no loose grant.
func notUpgraded(v *View) []Finding {
	if v.Leader == nil || len(v.gone) > 0 || len(looseGrants(v)) > 0 {
		return nil
	}
	g, supported := v.Leader.Group, core.NewestFeatureLevel()
	for _, r := range v.Replicas {
		if r.Member == nil {
			continue
		}
		if r.Group == nil || r.Group.UnreadyCause == core.UnreadyOldLevel { // it asks by itself
			return nil
		}
		supported = min(supported, max(r.Member.FeatureLevel, r.Member.NewestLevel))
	}
	if g.FeatureLevel == 0 || supported <= g.FeatureLevel {
		return nil
	}
	f := finding(Warning, causeNotUpgraded, nil, "the cluster is at feature level %d, and all "+
		"members support level %d", g.FeatureLevel, supported)
	f.saw("the features of the higher level are off")
	f.adviseIf(when(ifChosen, nil, "no node needs to return to an earlier version"),
		run("tidelock cluster upgrade"))
	return []Finding{f}
}

// refusedRaise detects nodes that wait for core.ServedLevel under a leader of the previous release.
// Only a leader of this release raises the level while a member is silent.
func refusedRaise(v *View) []Finding {
	waiting := v.unreadyFor(core.UnreadyOldLevel)
	if len(waiting) == 0 || v.Leader == nil || slices.Contains(waiting, v.Leader) {
		return nil
	}
	members := v.Leader.Group.Members
	at := slices.IndexFunc(members, func(m core.MemberStatus) bool {
		return !m.Alive && m.ID != v.Leader.ID
	})
	if at < 0 {
		return nil
	}
	f := finding(Error, causeNotUpgraded, waiting, "commands fail at %s until the cluster has "+
		"feature level %d", names(waiting), core.ServedLevel)
	f.saw("the leader, node %d, runs the previous release, which raises no level while node %d is "+
		"silent", v.Leader.ID, members[at].ID)
	if voter := slices.IndexFunc(waiting, (*Replica).isVoter); voter >= 0 {
		f.advise(run("tidelock cluster transfer %d", waiting[voter].ID).
			saying("that node raises the level"))
	} else {
		f.advise(update(v.Leader.ID))
	}
	return []Finding{f}
}

// besideOldMember detects nodes that do not serve because a member lacks core.ServedLevel.
func besideOldMember(v *View) []Finding {
	waiting := v.unreadyFor(core.UnreadyOldMember)
	if len(waiting) == 0 {
		return nil
	}
	f := finding(Error, causeVersionSkew, waiting, "%s cannot serve beside a release before 0.%d",
		names(waiting), core.ServedLevel)
	f.saw("%s", waiting[0].Group.Unready)
	f.advise(do(actRevert, "restart %s with the binary that ran before, and upgrade all nodes to "+
		"0.%d first", names(waiting), core.ServedLevel).at(f.Nodes...))
	f.adviseIf(when(ifChosen, nil, "the cluster may be down meanwhile"),
		do(actUpdate, "stop all nodes, copy their data directories, and start this release on each").
			at(ids(v.Replicas)...))
	return []Finding{f}
}

// unreadyFor returns the replicas that have a core.GroupStatus.UnreadyCause.
func (v *View) unreadyFor(cause string) []*Replica {
	return slices.DeleteFunc(v.answered(), func(r *Replica) bool {
		return r.Group.UnreadyCause != cause
	})
}
