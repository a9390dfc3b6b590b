package discovery

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
)

// This file decides which of several histories under one name serve clients:
//
//  1. A restored founder that finds another before its first start serves only with three voters.
//     No empty node joins while it sees both. A node opens its port before it surveys, so of two
//     that start at once, at least one finds the other.
//  2. Founders may also meet later. One with fewer than three members then gives way to a rival
//     with more members, or with as many and a lower history.
//  3. A history gives way to a descendant of at least three members, most of which answer under
//     its own names. A trial restore has one member, and a copy for staging is no descendant.
//
// Rules 2 and 3 hold only while the survey finds the other history, so they change no data.

// formingReason says why a cluster that is forming serves no clients.
const formingReason = "the cluster is forming, and serves once it has three voters"

// Refusal returns why the node serves no client, with a cause such as core.UnreadyForming. Both
// are empty if it serves. Refusal does not block.
func (a *Agent) Refusal() (cause, reason string) {
	if reason := a.refusal.Load(); reason != nil {
		return core.UnreadyOtherHistory, *reason
	}
	if a.IsForming() {
		return core.UnreadyForming, formingReason
	}
	return "", ""
}

// AwaitRefusal brings Refusal up to date, also if the names resolve slowly.
func (a *Agent) AwaitRefusal(ctx context.Context) {
	a.client.awaitNames(ctx, a.config.Names)
	a.survey(ctx)
}

// formIfContested applies rule 1 to a restored node that has no history yet.
func (a *Agent) formIfContested(ctx context.Context) error {
	a.client.awaitNames(ctx, a.config.Names)
	s := a.survey(ctx)
	if ctx.Err() != nil || len(s.rivalsOf(a.describe())) == 0 {
		return nil
	}
	a.mu.Lock()
	d, err := readDirectory(&a.config, a.holdings.current.path)
	if d != nil && !d.Lost { // a survivor of a recovery founds nothing
		d.Forming = true
		if err = d.write(a.config.FS); err == nil {
			a.hold(d)
		}
	}
	a.mu.Unlock()
	a.noteRivals(s)
	return err
}

// noteRivals records whether a survey has found a history that keeps this node from serving.
func (a *Agent) noteRivals(s *survey) {
	reason := findRefusal(s, a.describe())
	if reason == "" {
		if a.refusal.Swap(nil) != nil {
			a.config.Log.Info("the other history no longer answers")
		}
	} else if before := a.refusal.Swap(&reason); before == nil || *before != reason {
		a.config.Log.Error("node serves no clients", "reason", reason)
	}
}

// findRefusal returns the reason for which another history keeps a node from serving, if one does.
func findRefusal(s *survey, own *description) string {
	if own.isWaiting() {
		return ""
	}
	for _, l := range lineages(s.descendantsOf(&node{description: own})) {
		if l.isEstablished() {
			return fmt.Sprintf("its cluster was restored or recovered without it, as history %v at %s; "+
				"stop this node, take its host out of DNS, and move %s away", l.history,
				clip(l.nodes[0].Address), own.Dir)
		}
	}
	for _, n := range s.rivalsOf(own) {
		if own.State == core.DiscoveryForming || n.outranks(own) {
			return fmt.Sprintf("the node at %s was restored or recovered too, and has begun another "+
				"cluster; keep one of them (tidelock cluster why compares them), and on the other "+
				"hosts stop the node, move its directory away, and start it again", clip(n.Address))
		}
	}
	return ""
}

// descendantsOf returns the nodes with a log whose history descends from that of one of some nodes.
func (s *survey) descendantsOf(ancestors ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool {
		isAncestor := func(a *node) bool { return n.Lineage().DescendsFrom(a.History) }
		return n.isWaiting() || n.Stranger || !slices.ContainsFunc(ancestors, isAncestor)
	})
}

// isEstablished reports whether a history has formed a cluster under the names of this node.
func (l *lineage) isEstablished() bool {
	var named, members int
	for _, n := range l.nodes {
		if n.isUnderName && n.State == core.DiscoveryMember {
			named, members = named+1, max(members, len(n.Members))
		}
	}
	return members >= roster.MinVoters && 2*named > members
}

// rivalsOf returns the nodes of the same cluster name that another restore or recovery has made,
// if one has made own.
func (s *survey) rivalsOf(own *description) []*node {
	isBegunAgain := func(d *description) bool { return d.After != 0 || d.IsRestored }
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool {
		isCandidate := n.Process != own.Process && n.Cluster == own.Cluster && !n.Stranger &&
			!n.isWaiting() && n.State != core.DiscoveryRemoved
		isKin := n.Lineage().DescendsFrom(own.History) || own.Lineage().DescendsFrom(n.History)
		return !isCandidate || isKin || !isBegunAgain(own) || !isBegunAgain(n.description) ||
			n.mayShareHistory(own)
	})
}

// mayShareHistory reports whether two nodes can be members of one cluster. With fixed ids, several
// nodes are restored, and learn their history later.
func (d *description) mayShareHistory(o *description) bool {
	if d.History != 0 && o.History != 0 {
		return d.History == o.History
	}
	lacksOther := len(d.Members) > 0 &&
		!slices.ContainsFunc(d.Members, func(m Peer) bool { return m.ID == o.Node })
	return d.Node != o.Node && !lacksOther
}

// outranks reports whether a node that has served must give way to this rival, by rule 2.
func (n *node) outranks(own *description) bool {
	its, ours := max(len(n.Members), 1), max(len(own.Members), 1) // unknown until a node has started
	isKnown := n.History != 0 && own.History != 0
	if !isKnown || !n.isUnderName || n.State != core.DiscoveryMember || ours >= roster.MinVoters {
		return false
	}
	return its > ours || its == ours && n.History < own.History
}
