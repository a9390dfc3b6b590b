package rostersim

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// process is one run of a node. It has no Handler while it waits for an id.
type process struct {
	*host
	*virtual.Process

	roster     *roster.Roster
	found      map[core.NodeID]roster.Found // by the last survey
	moved      map[core.NodeID]core.Addr
	zones      map[core.NodeID]string // of the members that it or another has found since its start
	isChanging bool                   // a change is being decided or committed
	pauseUntil core.Instant           // after a refused change

	// For the checkers.
	role         raft.Role
	term         core.Term
	since        core.Instant // when it was first seen in this term and role
	members      core.Membership
	heard        map[core.NodeID]answers // in this term
	hasProposals bool                    // the present step has sent a membership
}

// answers says when a member has answered a leader.
type answers struct{ first, last, beforeLast core.Instant }

func (p *process) leads() bool { return p.role == raft.Leader }

// stepped follows each step of the handler.
func (p *process) stepped() {
	p.w.Must(p.Handler.Err())
	if p.hasProposals {
		p.hasProposals = false
		p.status()
	}
}

// status returns the status of the node, and shows it to the checkers.
func (p *process) status() raft.Status {
	s := p.Handler.RaftStatus(core.DefaultGroup)
	if s.Term != p.term || s.Role != p.role {
		p.term, p.role, p.since = s.Term, s.Role, p.w.Now()
	} else if p.leads() && !s.Membership.Equal(p.members) {
		p.checkProposal(p.members, s.Membership)
	}
	p.members = s.Membership
	if m := s.Membership; p.leads() && !m.Joint() && len(m.With(core.Voter)) >= minVoters {
		p.w.hasVoters = true
	}
	if p.leads() && s.Settled {
		p.w.commit(s.Membership, s.Commit)
	}
	return s
}

// Send implements core.Transport. As in a real one, only the node that is meant gets a message.
func (p *process) Send(to core.Addr, messages []core.Message) {
	w := p.w
	for _, m := range messages {
		p.hasProposals = p.hasProposals || slices.ContainsFunc(m.Entries, isMembership)
		addr := cmp.Or(p.found[m.To].Addr, to)
		at := slices.IndexFunc(w.hosts, func(h *host) bool { return h.addr == addr && h.runs() })
		if at < 0 || w.hosts[at].volume.id != m.To {
			continue
		}
		receiver := w.hosts[at].process
		w.Transmit(p.slot, receiver.slot, m, func(arrived []core.Message) {
			receiver.Run(func() { receiver.receive(arrived) })
		})
	}
}

func isMembership(e core.Entry) bool { return e.Kind == core.EntryMembership }

func (p *process) receive(messages []core.Message) {
	m, now := &messages[0], p.w.Now()
	if m.Kind == core.MsgAppendReply && m.Term >= p.term { // Raft ignores replies of earlier terms
		a := p.heard[m.From]
		if a.first == 0 {
			a.first = now
		}
		a.beforeLast, a.last = a.last, now
		p.heard[m.From] = a
	}
	p.Deliver(messages)
}

// Close implements core.Transport.
func (p *process) Close() error { return nil }

// submit passes a request to this node only. done gets the reply, or a failure after requestTime.
func (p *process) submit(r core.Request, done func(reply core.Reply, ok bool)) {
	isDone := false
	finish := func(reply core.Reply) {
		if !isDone {
			isDone = true
			done(reply, reply.Err == nil && reply.Result.Failure == nil)
		}
	}
	r.Group = core.DefaultGroup
	p.Submit(r, finish)
	p.After(requestTime, func() { finish(core.Reply{Err: core.ErrUnknownOutcome}) })
}
