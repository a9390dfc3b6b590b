package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

// This file compares two histories that have met. There are remedies for either, and none deletes
// a file. Unless one descends from the other, only the operator knows which to keep.

// side is the nodes of one history, including those that refuse this client but name their history.
type side struct {
	*View // of its nodes alone

	told  *core.NodeStatus // of its first node
	nodes []*Node          // ascending by id
}

// told returns the status of a node, or else its public part, or nil.
func (n *Node) told() *core.NodeStatus { return cmp.Or(n.Status, n.public) }

// sides returns the history of the view, or nil if that is unknown, and the other histories.
func (v *View) sides() (own *side, others []*side) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		s := n.told()
		if s == nil || s.History == nil || s.History.ID == 0 || s.Node == 0 || n.waits() {
			continue
		}
		at := slices.IndexFunc(others, func(o *side) bool {
			return o.told.Cluster == s.Cluster && o.history() == s.History.ID
		})
		if at < 0 {
			at, others = len(others), append(others, &side{told: s})
		}
		if o := others[at]; !slices.Contains(o.ids(), n.ID) {
			o.nodes = append(o.nodes, n)
		}
	}
	for _, s := range others {
		slices.SortFunc(s.nodes, func(a, b *Node) int { return cmp.Compare(a.ID, b.ID) })
		var nodes []Node
		for _, n := range s.nodes {
			nodes = append(nodes, *n)
		}
		s.View = NewViewOf(nodes, s.told.Cluster, s.history())
		if own == nil && slices.ContainsFunc(v.answered(), s.has) {
			own, s.View = s, v
		}
	}
	return own, slices.DeleteFunc(others, func(s *side) bool { return s == own })
}

func (s *side) history() core.HistoryID { return s.told.History.ID }

func (s *side) has(r *Replica) bool { return slices.Contains(s.nodes, r.Node) }

func (s *side) ids() (list []core.NodeID) {
	for _, n := range s.nodes {
		list = append(list, n.ID)
	}
	return list
}

// namesBeside names the nodes of a history that answer. If an id means another node in another
// history, it adds their endpoints.
func (s *side) namesBeside(other *side) string {
	if !s.sharesIDWith(other) {
		return nodeNames(s.ids())
	}
	var list []string
	for _, n := range s.nodes {
		list = append(list, fmt.Sprintf("node %d at %s", n.ID, n.Endpoint))
	}
	return strings.Join(list, ", ")
}

// lineage returns the history with its ancestors. A node that has joined may know only the id.
func (s *side) lineage() core.History {
	for _, n := range s.nodes {
		if h := n.told().History; h.After != 0 {
			return *h
		}
	}
	return *s.told.History
}

// continues reports whether restores or recoveries have made a history of another.
func (s *side) continues(o *side) bool { return s.lineage().DescendsFrom(o.history()) }

// addrOf returns the address at which a history has a node, or "" if that is unknown.
func (s *side) addrOf(id core.NodeID) core.Addr {
	if i := slices.Index(s.ids(), id); i >= 0 && s.nodes[i].discovery() != nil {
		return s.nodes[i].discovery().Addr
	}
	if s.isMember(id) {
		return s.find(id).Member.Addr
	}
	return ""
}

// isNamesake reports whether two histories have different nodes with an id: both answer, or their
// addresses differ. A restored cluster gives the ids of the old one out again.
func (s *side) isNamesake(id core.NodeID, o *side) bool {
	own, other := s.addrOf(id), o.addrOf(id)
	return slices.Contains(s.ids(), id) && slices.Contains(o.ids(), id) ||
		own != "" && other != "" && own != other
}

// sharesIDWith reports whether any node or member has a namesake in another history.
func (s *side) sharesIDWith(o *side) bool {
	return slices.ContainsFunc(append(s.ids(), ids(s.Replicas)...), func(id core.NodeID) bool {
		return s.isNamesake(id, o)
	})
}

// meets reports whether two histories claim the same place: they are related, or have a member in
// common.
func (s *side) meets(o *side) bool {
	isRelated := s.lineage().IsRelatedTo(o.lineage())
	return isRelated || slices.ContainsFunc(s.Replicas, func(r *Replica) bool {
		same := o.find(r.ID)
		return r.Member != nil && same != nil && same.Member != nil && same.Member.Addr == r.Member.Addr
	})
}

// givesWay reports whether a history serves no clients because its discovery finds another.
func (s *side) givesWay() bool { return slices.ContainsFunc(s.answered(), (*Replica).givesWay) }

func (r *Replica) givesWay() bool { return r.Group.UnreadyCause == core.UnreadyOtherHistory }

// entries returns the length of the longest log that is known.
func (s *side) entries() (n core.Index) {
	for _, r := range s.answered() {
		n = max(n, r.Group.LastIndex)
	}
	return n
}

// describeSide says what a history holds.
func (v *View) describeSide(s, other *side) string {
	text := fmt.Sprintf("history %v is on %s", s.history(), s.namesBeside(other))
	if s.told.Cluster != v.home {
		text += ", in the cluster " + clusterName(s.told)
	}
	if s.newest == nil {
		return text + ", where access control refuses this client: to see what it holds, use a " +
			"token of that history"
	}
	leader, g := "no leader", s.newest.Group
	if s.isLed() {
		leader = "a leader"
	}
	parts := []string{fmt.Sprintf("entries up to %d", s.entries())}
	if g.AppliedIndex < s.entries() && !s.isLed() {
		parts[0] += fmt.Sprintf(", of which only %d are applied and counted here", g.AppliedIndex)
	}
	if g.Size > 0 {
		parts = append(parts, fmt.Sprintf("%d bytes of state in %s", g.Size, core.DefaultMachine))
	}
	if names := v.machinesOf(s); names != nil {
		parts = append(parts, "also "+machineNames(names))
	}
	if g.AppliedTime != 0 {
		parts = append(parts, "last applied entry written at "+
			time.Unix(0, g.AppliedTime).UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("%s, has %s and %s, and holds: %s", text,
		english.Plural(len(s.Voters), "voter", ""), leader, strings.Join(parts, "; "))
}

// machinesOf returns the named machines that a history is known to have, ascending.
func (v *View) machinesOf(s *side) (names []string) {
	for _, m := range s.machines {
		names = append(names, m.group.Name)
	}
	for _, n := range s.nodes {
		for _, r := range v.held[n].Replicas {
			names = append(names, nameOf(r))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// clusterName returns the name of the cluster of a node, or the id if it reports none.
func clusterName(s *core.NodeStatus) string { return cmp.Or(s.ClusterName, fmt.Sprint(s.Cluster)) }

// twoHistories returns the finding about another history than that of the view.
func (v *View) twoHistories(own, other *side) Finding {
	switch {
	case own.continues(other):
		return v.returned(other, own)
	case other.continues(own):
		return v.returned(own, other)
	}
	f := finding(Error, causeOtherHistory, nil, "two histories have met, and refuse each other's "+
		"connections: one is on %s, the other on %s; they cannot be merged, so choose one",
		own.namesBeside(other), other.namesBeside(own))
	f.Nodes = other.ids()
	v.compare(&f, own, other)
	newAdviser(v, &f).adviseToKeepEither(own, other)
	return f
}

// compare adds what two histories hold.
func (v *View) compare(f *Finding, own, other *side) {
	f.saw("%s", v.describeSide(own, other))
	f.saw("%s", v.describeSide(other, own))
	for _, s := range []*side{own, other} {
		if s.givesWay() {
			f.saw("history %v serves no clients while it finds the other", s.history())
		}
	}
}

// adviseToKeepEither adds the remedies for both histories, first for one that could not be read, or
// else for the one that serves, or else for the longer log.
func (a adviser) adviseToKeepEither(one, other *side) {
	isBetter := other.entries() > one.entries()
	if one.givesWay() != other.givesWay() {
		isBetter = one.givesWay()
	}
	if other.newest == nil || isBetter {
		one, other = other, one
	}
	a.adviseToKeep(one, other)
	a.adviseToKeep(other, one)
}

// adviseToKeep adds the remedy that continues one history, and sets another aside. All nodes of the
// other stop first, because an empty node would follow a leader of either.
func (a adviser) adviseToKeep(kept, other *side) {
	aside := do(actSetAside, "stop %s; move each data directory away, and keep it: tidelock log "+
		"show reads it", other.namesBeside(kept)).at(other.ids()...)
	next := askAgain("for the steps that bring those hosts back, or recover the kept nodes")
	if len(kept.Voters) == 0 {
		next = do(actLogIn, "run tidelock cluster why again with a token of that history")
	}
	a.finding.adviseLoss(when(ifKept, kept.ids(), "you keep history %v, that of %s", kept.history(),
		kept.namesBeside(other)), Loss{Nodes: other.ids()}, aside, next)
}
