package sim

import "github.com/tidelock-raft/tidelock/core"

// votesChecker checks that the durable term never decreases, that a host votes once in a term and
// never changes its vote, and that it votes only for a candidate that has requested the vote in
// that term (Raft §5.2). In nats#7956 a vote was kept for the next term.
type votesChecker struct {
	Bystander
	s         *oracle
	requested map[voteKey]bool
	granted   map[voteKey]core.NodeID // by from and term
}

// voteKey identifies the request for a vote.
type voteKey struct {
	from, to core.NodeID
	term     core.Term
}

func newVotesChecker(s *oracle) Observer {
	return &votesChecker{s: s, requested: map[voteKey]bool{}, granted: map[voteKey]core.NodeID{}}
}

// Sent implements Observer.
func (c *votesChecker) Sent(h *Host, m *core.Message) {
	if m.Kind == core.MsgVote {
		c.requested[voteKey{h.ID, m.To, m.Term}] = true
		c.grant(h, m.Term, h.ID)
	}
	if m.Kind == core.MsgVoteReply && !m.Reject {
		c.grant(h, m.Term, m.To)
	}
}

// Wiped implements Observer. If votes belong to disks, a new disk has not voted yet.
func (c *votesChecker) Wiped(h *Host) {
	for vote := range c.granted {
		if h.namesDisk && vote.from == h.ID {
			delete(c.granted, vote)
		}
	}
}

// grant handles a message that reveals the vote of a host.
func (c *votesChecker) grant(h *Host, term core.Term, id core.NodeID) {
	vote := voteKey{from: h.ID, term: term}
	if to := c.granted[vote]; to != 0 && to != id && !h.damaged {
		c.s.w.Fail("durable votes", "host %d gives its vote of term %d to %d and to %d",
			h.ID, term, to, id)
	}
	c.granted[vote] = id
}

// Writing implements Observer.
func (c *votesChecker) Writing(h *Host, batch []core.Update) {
	d := c.s.disk(h.ID)
	term, commit := d.hard.Term, d.hard.Commit
	for i := range batch {
		hard := batch[i].Hard
		if hard.Term == 0 || h.damaged {
			continue
		}
		if hard.Term < term || hard.Commit < commit {
			c.s.w.Fail("durable votes", "host %d writes term %d, commit %d after term %d, commit %d",
				h.ID, hard.Term, hard.Commit, term, commit)
		}
		if was := d.voted[hard.Term]; was != 0 && was != hard.Vote {
			c.s.w.Fail("durable votes", "host %d gives its vote of term %d to %d after %d",
				h.ID, hard.Term, hard.Vote, was)
		}
		v := hard.Vote
		known := v != 0 && v != h.ID && int(v) <= len(c.s.w.Hosts)
		if known && !c.requested[voteKey{v, h.ID, hard.Term}] {
			c.s.w.Fail("durable votes", "host %d votes for %d in term %d, which did not ask",
				h.ID, v, hard.Term)
		}
		term, commit = hard.Term, hard.Commit
	}
}
