package raft

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
)

// A replica announces Config.API in the Data of its replies, and the leader writes it into the
// membership. That changes no quorum. The leader adds the addresses to the memberships that it
// appends anyway, so that they need a separate entry only if nothing else changes.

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

// hasNewAPI reports whether a member has announced an address that differs from the membership's.
func (r *Raft) hasNewAPI() bool {
	for i := range r.peers {
		if p := &r.peers[i]; p.api != "" && p.api != p.member.API {
			return r.membership().Level >= core.LevelClientAddrs
		}
	}
	return false
}

// withAPIs returns m with the addresses that were announced. It forgets those that m cannot hold.
func (r *Raft) withAPIs(m core.Membership) core.Membership {
	if m.Level < core.LevelClientAddrs {
		return m
	}
	m = m.WithAPIs(func(member core.Member) string {
		return cmp.Or(r.peer(member.ID).api, member.API)
	})
	for _, member := range m.Members {
		if member.API == "" {
			r.peer(member.ID).api = ""
		}
	}
	return m
}
