package node

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
)

// reachPause is the time between two updates of a reach while nothing returns, in nanoseconds.
const reachPause = 100_000_000

// IsCutOff reports whether, for Config.CutOffAfter, the replica of a group has known no leader and
// has had no message from a quorum of its voters. It does not block.
func (n *Node) IsCutOff(g core.GroupID) bool {
	c := n.handler.reach.published.Load()
	return c != nil && slices.Contains(c.cutOff, g)
}

// IsSilent reports whether another node has sent no message for Config.CutOffAfter. It does not
// block. Only members of core.DefaultGroup keep in touch: see Handler.greet.
func (n *Node) IsSilent(id core.NodeID) bool {
	c := n.handler.reach.published.Load()
	return c != nil && !slices.Contains(c.heard, id)
}

// connections says whom a node has heard within Config.CutOffAfter.
type connections struct {
	heard  []core.NodeID // with the node itself
	cutOff []core.GroupID
}

// reach tells other goroutines whether the node is cut off. Time before a start or a pause does not
// count, because the node has not listened then.
type reach struct {
	published atomic.Pointer[connections] // never modified; nil: it has not listened long enough
	next      connections                 // reused by each update

	listening core.Instant // since when the handler has run without a pause
	updated   core.Instant // the time of the last update
	isDue     bool         // a node or a leader has returned since then
}

// updateReach publishes whom the node has heard, if that may have changed.
func (h *Handler) updateReach() {
	r, limit := &h.reach, core.Instant(h.config.CutOffAfter)
	isCurrent := !r.isDue && h.now-r.updated < reachPause
	if limit == 0 || isCurrent {
		return
	}
	if r.updated == 0 || h.now-r.updated > limit/4 {
		r.listening = h.now
	}
	r.updated, r.isDue = h.now, false
	for _, m := range h.machines {
		if s := &m.leadership; s.last.Leader != 0 || s.led == 0 {
			s.led = h.now
		}
	}
	if h.now-r.listening < limit {
		r.published.Store(nil)
		return
	}
	h.findConnections(&r.next, h.now-limit)
	last := r.published.Load()
	isSame := last != nil && slices.Equal(last.heard, r.next.heard) &&
		slices.Equal(last.cutOff, r.next.cutOff)
	if !isSame {
		r.published.Store(&connections{slices.Clone(r.next.heard), slices.Clone(r.next.cutOff)})
	}
}

// findConnections sets c by the messages and the leaders since an instant.
func (h *Handler) findConnections(c *connections, since core.Instant) {
	c.heard, c.cutOff = append(c.heard[:0], h.config.Engine.Node), c.cutOff[:0]
	for _, last := range h.contacts {
		if last.at > since {
			c.heard = append(c.heard, last.node)
		}
	}
	for _, m := range h.machines {
		isLeaderless := m.drained == nil && m.leadership.led <= since
		if isLeaderless && !isQuorum(c.heard, h.engine.RaftStatus(m.group).Membership) {
			c.cutOff = append(c.cutOff, m.group)
		}
	}
}

// isQuorum reports whether some nodes are a quorum. A membership without voters has none.
func isQuorum(nodes []core.NodeID, m core.Membership) bool {
	return quorum.Reached(quorum.FromMembership(m), func(id core.NodeID) uint64 {
		if slices.Contains(nodes, id) {
			return 1
		}
		return 0
	}) == 1
}

// heardFrom records a message from a node.
func (r *reach) heardFrom(id core.NodeID) {
	if c := r.published.Load(); c != nil && !slices.Contains(c.heard, id) {
		r.isDue = true
	}
}

// foundLeader records that a group has a leader.
func (r *reach) foundLeader(g core.GroupID) {
	if c := r.published.Load(); c != nil && slices.Contains(c.cutOff, g) {
		r.isDue = true
	}
}
