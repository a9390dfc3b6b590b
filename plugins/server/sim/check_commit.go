package sim

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
)

// commitChecker checks that a committed entry is on the disks of a quorum of the membership in
// force (Raft §5.3, §6), that a leader commits by counting only entries of its own term (Raft
// §5.4.2, figure 8), and that all hosts agree on what is committed.
type commitChecker struct {
	Bystander
	s       *oracle
	checked map[core.NodeID]core.Index // the commit index on the disk, as far as it was checked
	// leaderTerm is the term in which the host led at its last step, or 0.
	leaderTerm map[core.NodeID]core.Term
}

func newCommitChecker(s *oracle) Observer {
	return &commitChecker{
		s: s, checked: map[core.NodeID]core.Index{}, leaderTerm: map[core.NodeID]core.Term{},
	}
}

// Started implements Observer.
func (c *commitChecker) Started(h *Host) { c.checked[h.ID], c.leaderTerm[h.ID] = 0, 0 }

// Sent implements Observer.
func (c *commitChecker) Sent(h *Host, m *core.Message) {
	if m.Kind == core.MsgAppend || m.Kind == core.MsgReadIndexReply {
		c.commit(h, m.Commit, m.Term)
	}
}

// Stepped implements Observer. A leader can commit and step down in one step, before it has written
// the entries.
func (c *commitChecker) Stepped(h *Host) {
	now := c.s.lastStatus(h)
	term := now.Term
	if now.Role != "leader" {
		term = 0
	}
	c.commit(h, now.CommitIndex, cmp.Or(term, c.leaderTerm[h.ID]))
	c.leaderTerm[h.ID] = term
}

// Wrote implements Observer. Entries and commit index are written together, so the log on the disk
// must contain the committed entries.
func (c *commitChecker) Wrote(h *Host, _ []core.Update) {
	d := c.s.disk(h.ID)
	if d.hard.Commit > d.last().Index {
		c.s.w.Fail("commit", "host %d writes commit index %d, its log ends at %v",
			h.ID, d.hard.Commit, d.last())
	}
	for i := max(c.checked[h.ID], d.start.Index) + 1; i <= min(d.hard.Commit, d.last().Index); i++ {
		if at := c.s.committed(i); at.Index != 0 && !d.holds(at) {
			c.s.w.Fail("commit", "host %d considers %v committed, but %v is",
				h.ID, d.entry(i).Position, at)
		}
	}
	c.checked[h.ID] = d.hard.Commit
}

// commit handles a host that has committed all entries up to i. The term is 0 if the host does not
// lead.
func (c *commitChecker) commit(h *Host, i core.Index, term core.Term) {
	if i <= c.s.commit {
		return
	}
	at, ok := c.s.quorum(h, i, term)
	switch {
	case !ok:
		c.s.w.Fail("commit", "host %d in term %d commits up to %d, which no quorum of %v holds",
			h.ID, term, i, c.s.configurations(c.s.disk(h.ID), term))
		return
	case term != 0 && at.Term != term:
		c.s.w.Fail("commit", "host %d, leader of term %d, commits %v by counting", h.ID, term, at)
	}
	c.s.commitUpTo(at)
}
