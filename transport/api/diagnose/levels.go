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

// besideOldMember detects members that lack core.PeerLevel. Beside one that also lacks
// core.ServedLevel, nodes of this release do not serve.
func besideOldMember(v *View) []Finding {
	var f Finding
	switch waiting, old := v.unreadyFor(core.UnreadyOldMember), v.oldMembers(); {
	case len(waiting) > 0:
		f = finding(Error, causeVersionSkew, waiting, "%s cannot serve beside a release before 0.%d",
			names(waiting), core.ServedLevel)
		f.saw("%s", waiting[0].Group.Unready)
		f.advise(do(actRevert, "restart %s with the binary that ran before, and upgrade all nodes to "+
			"0.%d and 0.%d first", names(waiting), core.ServedLevel, core.PeerLevel).at(f.Nodes...))
	case len(old) > 0:
		f = finding(Error, causeVersionSkew, old, "the release of %s is older than 0.%d", names(old),
			core.PeerLevel)
		f.saw("such a node replicates, but clients and gateways of this release do not use it")
		f.advise(do(actUpdate, "upgrade %s to 0.%d first, one node at a time", names(old),
			core.PeerLevel).at(f.Nodes...).stopping())
	default:
		return nil
	}
	f.adviseIf(when(ifChosen, nil, "the cluster may be down meanwhile"),
		do(actUpdate, "stop all nodes, copy their data directories, and start this release on each").
			at(ids(v.Replicas)...))
	return []Finding{f}
}

// oldMembers returns the members that run with core.ServedLevel but without core.PeerLevel. It
// leaves out those that lack the level of the cluster; see outdated.
func (v *View) oldMembers() []*Replica {
	return slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		level := r.supportedLevel()
		return level < core.ServedLevel || level >= core.PeerLevel || v.isOutdated(r)
	})
}

// supportedLevel returns the newest feature level of the release that a member runs, by its own
// status or else by that of the leader. Zero: unknown.
func (r *Replica) supportedLevel() core.FeatureLevel {
	if r.Member == nil {
		return 0
	}
	if r.Group != nil {
		for _, m := range r.Group.Members {
			if m.ID == r.ID && m.FeatureLevel != 0 {
				return max(m.FeatureLevel, m.NewestLevel)
			}
		}
	}
	if !r.Member.Alive {
		return 0
	}
	return max(r.Member.FeatureLevel, r.Member.NewestLevel)
}

// unreadyFor returns the replicas that have a core.GroupStatus.UnreadyCause.
func (v *View) unreadyFor(cause string) []*Replica {
	return slices.DeleteFunc(v.answered(), func(r *Replica) bool {
		return r.Group.UnreadyCause != cause
	})
}
