package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has the findings about old hosts that run again after a restore or a recovery.

// returned returns the finding about two histories of which one descends from the other.
func (v *View) returned(old, next *side) Finding {
	f := finding(Error, causeOtherHistory, nil, "old hosts have returned: the cluster of %s was "+
		"restored or recovered as that of %s", old.namesBeside(next), next.namesBeside(old))
	f.Nodes = old.ids()
	v.compare(&f, next, old)
	f.advise(retireOld(old.namesBeside(next))...)
	newAdviser(v, &f).adviseToKeep(old, next)
	return f
}

// retireOld returns the steps that keep a descendant. They have no ids, because a restored cluster
// gives those of the old nodes out again.
func retireOld(nodes string) []Step {
	return []Step{
		do(actRetire, "stop %s permanently, and keep each data directory: tidelock log show prints "+
			"the writes that the new history lacks", nodes),
		do(actFixNetwork, "take those hosts out of DNS, --discover and the endpoints of all clients"),
	}
}

// unaskedHistories detects the related histories that discovery finds, but that do not answer this
// client. wrongCluster reports those that do.
func unaskedHistories(v *View) (list []Finding) {
	own, others := v.sides()
	if own == nil {
		return nil
	}
	known := []core.HistoryID{0, own.history()}
	for _, s := range others {
		known = append(known, s.history())
	}
	for _, seen := range v.seen() {
		if seen.State != core.DiscoveryWaiting && !slices.Contains(known, seen.History) &&
			own.lineage().IsRelatedTo(seen.Lineage()) {
			known, list = append(known, seen.History), append(list, v.unaskedHistory(own, seen))
		}
	}
	return list
}

// unaskedHistory returns the finding about the history of a node that was only seen.
func (v *View) unaskedHistory(own *side, other core.DiscoveredNode) Finding {
	ours, theirs := v.seenNodes(own.history()), v.seenNodes(other.History)
	f := finding(Error, causeOtherHistory, nil, "discovery finds another history, on %s", theirs)
	f.saw("its history is %v, in the cluster %s; it does not answer here at %s", other.History,
		other.Cluster, other.API)
	switch {
	case own.lineage().DescendsFrom(other.History):
		f.Text = "old hosts have returned: " + f.Text
		f.saw("history %v, which answers here, was restored or recovered from it", own.history())
		f.advise(retireOld(theirs)...)
	case other.Lineage().DescendsFrom(own.history()):
		f.Text, f.Nodes = "the nodes that answer are old hosts: "+f.Text, own.ids()
		f.saw("it was restored or recovered from history %v, which answers here", own.history())
		f.advise(retireOld(cmp.Or(ours, nodeNames(own.ids())))...)
	}
	f.advise(v.askSeen().saying("to see what each history holds, and how to keep either, ask " +
		"without --cluster from a host that reaches both"))
	return f
}

// seenNodes names the nodes of a history that run with discovery, with their addresses.
func (v *View) seenNodes(history core.HistoryID) string {
	all := v.seen()
	for i := range v.Nodes {
		if d := v.Nodes[i].discovery(); d != nil {
			all = append(all, d.DiscoveredNode)
		}
	}
	var list []string
	for _, s := range all {
		if s.History == history && s.State != core.DiscoveryWaiting {
			list = append(list, fmt.Sprintf("node %d at %s", s.Node, cmp.Or(s.API, s.Address)))
		}
	}
	slices.Sort(list)
	return strings.Join(slices.Compact(list), ", ")
}
