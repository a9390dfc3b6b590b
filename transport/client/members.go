package client

import (
	"errors"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// A client looks for other members after so many rounds without a leader, at most once in a pause.
const (
	searchRounds = 6
	searchPause  = time.Second
)

// followMembers brings the endpoints up to date with the members in a status. It connects to each
// member that the client has no connection to; the address is used once that node of this history
// has answered there. Addresses of former members are dropped, unless they are of Config.
func (c *Client) followMembers(s *core.NodeStatus) {
	g, _ := s.Group(core.DefaultGroup)
	c.mu.Lock()
	defer c.mu.Unlock()
	b := &c.endpoints
	if !b.isOfOwnHistory(s) || c.isClosing || len(g.Members) == 0 {
		return
	}
	if g.Leader != 0 {
		b.dropFormer(g.Members, g.Leader == s.Node)
	}
	for _, m := range g.Members {
		if m.API == "" || b.reaches(m) {
			continue
		}
		e := b.find(m.API)
		if e == nil {
			continue
		}
		e.member = m.ID
		if e.connected() {
			b.adopt(e)
		} else if e.dialing == nil {
			c.startDial(e)
		}
	}
}

// isOfOwnHistory reports whether a status is from the history that the client has chosen.
func (b *endpoints) isOfOwnHistory(s *core.NodeStatus) bool {
	return b.isChosen && s.History != nil && s.History.ID == b.own.History.ID
}

// searchMembers reads the status of the endpoints that have reported no leader to a task for a
// while. They may be cut off or removed, and know members that have one. The caller holds mu.
func (c *Client) searchMembers(t *task) {
	if t.request.Target != "" || t.rounds < searchRounds || c.isClosing ||
		time.Since(c.searched) < searchPause {
		return
	}
	for _, o := range t.endpointErrors {
		if e, ok := errors.AsType[*NotLeader](o.err); ok && e.Leader == 0 {
			c.searched = time.Now()
			c.running.Go(func() { _, _ = c.owner.Status(c.lasting, e.Endpoint) }) // ends with lasting
		}
	}
}

// reaches reports whether the client is connected to a member, at whichever address. A leader that
// a reply has named becomes a member here.
func (b *endpoints) reaches(m core.MemberStatus) bool {
	return slices.ContainsFunc(b.rotation, func(e *endpoint) bool {
		if e.node != m.ID || !e.connected() || !e.conn.origin.Fits(b.own) {
			return false
		}
		e.member = m.ID
		return true
	})
}

// adopt adds an endpoint to the rotation if the member that is expected there has answered.
func (b *endpoints) adopt(e *endpoint) {
	if e.member != 0 && e.node == e.member && e.conn.origin.Fits(b.own) &&
		!slices.Contains(b.rotation, e) {
		b.rotation = append(b.rotation, e)
	}
}

// dropFormer drops the learned addresses that no member has any more. Only a leader's word counts
// against a live connection, because a follower may not have heard of a new member.
func (b *endpoints) dropFormer(members []core.MemberStatus, isOfLeader bool) {
	for _, e := range slices.Clone(b.rotation) {
		isCurrent := slices.ContainsFunc(members, func(m core.MemberStatus) bool {
			return m.ID == e.member && (m.API == e.address || e.connected())
		})
		if e.member == 0 || e.configured || isCurrent || e.connected() && !isOfLeader {
			continue
		}
		e.member = 0
		b.retire(e)
	}
}

// hasVote reports whether an endpoint counts in the choice of a history: it is of Config, or of a
// member. The endpoints of Config may all have been replaced.
func (e *endpoint) hasVote() bool { return e.configured || e.member != 0 }
