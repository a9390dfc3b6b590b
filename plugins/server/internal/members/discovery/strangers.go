package discovery

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// This file tells a separate cluster from a second history of the node's own. Addresses are used
// again, so a node of any cluster may answer where a member has been, even with the same cluster
// name and certificate. Such a stranger is ignored. A second history stops all joins. Joins,
// refusals and diagnosis all go by the marks of markStrangers.

// lineage is the nodes of a survey that have a log of one history.
type lineage struct {
	cluster string
	history core.HistoryID
	nodes   []*node
}

// lineages groups the nodes that have a log.
func lineages(nodes []*node) (list []*lineage) {
	for _, n := range nodes {
		if n.isWaiting() {
			continue
		}
		at := slices.IndexFunc(list, func(l *lineage) bool {
			return l.cluster == n.Cluster && l.history == n.History
		})
		if at < 0 {
			at, list = len(list), append(list, &lineage{cluster: n.Cluster, history: n.History})
		}
		list[at].nodes = append(list[at].nodes, n)
	}
	return list
}

// continues reports whether a restore or a recovery has made a history of another.
func (l *lineage) continues(other *lineage) bool {
	return slices.ContainsFunc(l.nodes, func(n *node) bool {
		return n.Lineage().DescendsFrom(other.history)
	})
}

// isSiblingOf reports whether another history was restored or recovered from an ancestor of l.
func (l *lineage) isSiblingOf(other *lineage) bool {
	return slices.ContainsFunc(other.nodes, func(n *node) bool {
		return l.continues(&lineage{history: n.After})
	})
}

// isRelatedTo reports whether restores or recoveries link two histories in any way.
func (l *lineage) isRelatedTo(other *lineage) bool {
	return l.continues(other) || other.continues(l) || l.isSiblingOf(other) || other.isSiblingOf(l)
}

// markStrangers sets Stranger and InPlaceOf for the nodes of separate clusters. A node with a log
// judges them from its own history. A waiting node judges from any, unless the two histories are
// strangers to each other.
func (s *surveyor) markStrangers(nodes []*node) {
	for _, n := range nodes {
		n.Stranger, n.InPlaceOf = false, 0 // no node says that of itself
	}
	all := lineages(nodes)
	for _, home := range all {
		isOwn := home.history == s.own.History
		if home.cluster != s.cluster || home.history == 0 || s.own.History != 0 && !isOwn {
			continue
		}
		for _, other := range all {
			if other != home && s.isStranger(other, home) && (isOwn || !s.isStranger(home, other)) {
				for _, n := range other.nodes {
					n.Stranger, n.InPlaceOf = true, s.memberAt(n, home)
				}
			}
		}
	}
}

// isStranger reports whether only an outdated address has led from home to another history. That is
// the address of a member, or one that the names of home have kept for a removed member.
func (s *surveyor) isStranger(other, home *lineage) bool {
	if other.isRelatedTo(home) && s.runsUnderAnotherName(other, home) {
		return true
	}
	isKin := other.cluster == home.cluster && (other.continues(home) || home.continues(other))
	isOld := home.continues(other) || other.cluster == home.cluster && home.isSiblingOf(other)
	hasReturned := isOld && slices.ContainsFunc(other.nodes, s.hasSameNames)
	if isKin || hasReturned || s.sharesNames(other) {
		return false
	}
	var named, namedElsewhere, inPlace, members int
	for _, n := range other.nodes {
		isNamed, isInPlace := s.isNamed(n), s.memberAt(n, home) != 0
		if isNamed {
			named++
		}
		if isInPlace {
			inPlace++
		} else if isNamed {
			namedElsewhere++
		}
		members = max(members, len(n.Members))
	}
	if inPlace > 0 && namedElsewhere == 0 {
		return true
	}
	isMostlyUnnamed := 2*named < members
	return isMostlyUnnamed && slices.ContainsFunc(home.nodes, s.hasSameNames)
}

// runsUnderAnotherName reports whether this node and home have one DNS name, and all nodes of the
// other history have another. That history was then not meant to take the place of home. A list
// proves nothing, because a successor on new hosts has a new list.
func (s *surveyor) runsUnderAnotherName(other, home *lineage) bool {
	own := soleName(s.names)
	hasOwn := func(n *node) bool { return soleName(n.Names) == own }
	hasNone := func(n *node) bool { return soleName(n.Names) == "" }
	return own != "" && slices.ContainsFunc(home.nodes, hasOwn) &&
		!slices.ContainsFunc(other.nodes, hasOwn) && !slices.ContainsFunc(other.nodes, hasNone)
}

// soleName returns the DNS name that some names consist of, in lower case and without port and
// final dot. It is empty for a list, and for an address.
func soleName(names []string) string {
	if len(names) != 1 {
		return ""
	}
	host, _, _ := net.SplitHostPort(names[0]) // an invalid name is none
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" {
		return ""
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// sharesNames reports whether a history looks for its nodes where this node does. An address of its
// own nodes does not count, and neither does a name that leads to other nodes from here, as the
// same name in two namespaces does.
func (s *surveyor) sharesNames(l *lineage) bool {
	isItsAddress := func(name string) bool {
		there := s.answers[name].description
		return there != nil && slices.ContainsFunc(l.nodes, func(n *node) bool {
			return n.Process == there.Process
		})
	}
	isNamed := slices.ContainsFunc(l.nodes, s.isNamed)
	isShared := func(name string) bool {
		mayLeadThere := isNamed || s.answers[name].err != nil
		return slices.Contains(s.names, name) && !isItsAddress(name) && mayLeadThere
	}
	return slices.ContainsFunc(l.nodes, func(n *node) bool {
		return isNamed && s.hasSameNames(n) || slices.ContainsFunc(n.Names, isShared)
	})
}

// hasSameNames reports whether a node has the names of this one, in any order.
func (s *surveyor) hasSameNames(n *node) bool {
	return slices.Equal(slices.Sorted(slices.Values(n.Names)), slices.Sorted(slices.Values(s.names)))
}

// isNamed reports whether a node has answered at an address of the names.
func (s *surveyor) isNamed(n *node) bool {
	return slices.ContainsFunc(s.named, func(address string) bool { return s.isAt(n, address) })
}

// memberAt returns the member of a history at whose address a node has answered, or zero.
func (s *surveyor) memberAt(n *node, of *lineage) core.NodeID {
	for _, own := range of.nodes {
		for _, m := range own.Members {
			if s.isAt(n, net.JoinHostPort(HostOf(m.Addr), s.port)) {
				return m.ID
			}
		}
	}
	return 0
}

func (s *surveyor) isAt(n *node, address string) bool {
	there := s.answers[address].description
	return there != nil && there.Process == n.Process
}
