package raft

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
)

// A replica announces Config.API in the Data of its replies, and the leader writes it into the
// membership. That changes no quorum. The leader adds the addresses to the memberships that it
// appends anyway, so that they need a separate entry only if nothing else changes.
// Config.Transient reaches the membership in the same way.

// announceAPI adds Config.API to a reply. Answers to candidates always have it, for the first
// membership of a group; answers to the leader only while the membership lacks it.
func (r *Raft) announceAPI(m *core.Message) {
	if r.config.API == "" || m.Kind == core.MsgPreVoteReply {
		return
	}
	if self := r.peer(r.config.ID); m.Kind == core.MsgVoteReply || self == nil ||
		r.membership().Level >= core.LevelClientAddrs && self.member.API != r.config.API {
		m.Data = []byte(r.config.API)
	}
}

// recordAPI records the address that a reply announces.
func (p *peer) recordAPI(m *core.Message) {
	if n := len(m.Data); n > 0 && n <= core.MaxAddrBytes && p.api != string(m.Data) {
		p.api = string(m.Data)
	}
}

// hasAnnouncement reports whether a member has announced something that the membership lacks.
func (r *Raft) hasAnnouncement() bool {
	for i := range r.peers {
		p := &r.peers[i]
		if p.api != "" && p.api != p.member.API {
			return r.membership().Level >= core.LevelClientAddrs
		}
		if p.isTransient != p.member.Transient && r.membership().Level >= core.LevelTransient {
			return true
		}
	}
	return false
}

// withAnnounced returns m with what was announced. It forgets the addresses that m cannot hold.
func (r *Raft) withAnnounced(m core.Membership) core.Membership {
	if m.Level < core.LevelClientAddrs {
		return m
	}
	m = m.WithAPIs(func(member core.Member) string {
		return cmp.Or(r.peer(member.ID).api, member.API)
	})
	for i, member := range m.Members {
		p := r.peer(member.ID)
		m.Members[i].Transient = p.isTransient && m.Level >= core.LevelTransient
		if member.API == "" {
			p.api = ""
		}
	}
	return m
}
