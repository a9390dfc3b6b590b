package sim

import "github.com/tidelock-raft/tidelock/core"

// completenessChecker checks that a leader has all entries that were committed in earlier terms
// (Raft §5.4, Leader Completeness). It sees the entries on the leader's disk and those in its
// messages, and otherwise the length of the log.
type completenessChecker struct {
	Bystander
	s        *oracle
	required map[core.Term]core.Index // the commit index when the leader of the term was first seen
}

func newCompletenessChecker(s *oracle) Observer {
	return &completenessChecker{s: s, required: map[core.Term]core.Index{}}
}

// Stepped implements Observer.
func (c *completenessChecker) Stepped(h *Host) {
	now := c.s.lastStatus(h)
	if now.Role != "leader" || !c.isNewTerm(now.Term) {
		return
	}
	if now.LastIndex < c.required[now.Term] {
		c.s.w.Fail("leader completeness", "host %d leads term %d with a log up to %d; committed is %d",
			h.ID, now.Term, now.LastIndex, c.required[now.Term])
	}
	c.check(h, now.Term, c.s.disk(h.ID).entries)
}

// isNewTerm reports whether the term has a new leader, and notes the commit index.
func (c *completenessChecker) isNewTerm(term core.Term) bool {
	if _, ok := c.required[term]; ok {
		return false
	}
	c.required[term] = c.s.commit
	return true
}

// Sent implements Observer.
func (c *completenessChecker) Sent(h *Host, m *core.Message) {
	if m.Kind == core.MsgAppend {
		c.isNewTerm(m.Term)
		c.check(h, m.Term, m.Entries)
	}
}

// check compares entries of a leader with those that were committed before its term.
func (c *completenessChecker) check(h *Host, term core.Term, entries []core.Entry) {
	for i := range entries {
		at := c.s.committed(entries[i].Index)
		if entries[i].Index <= c.required[term] && at.Index != 0 && at != entries[i].Position {
			c.s.w.Fail("leader completeness", "host %d, leader of term %d, has %v where %v is committed",
				h.ID, term, entries[i].Position, at)
		}
	}
}
