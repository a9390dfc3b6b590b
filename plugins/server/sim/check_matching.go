package sim

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core"
)

// matchingChecker checks that entries with the same index and term are equal, and that their logs
// are equal up to them (Raft §5.3, Log Matching). By induction it is sufficient that equal
// positions have equal entries and predecessors of equal terms. The oracle checks the entries on
// disks, and matchingChecker those in messages.
type matchingChecker struct {
	Bystander
	s *oracle
}

func newMatchingChecker(s *oracle) Observer { return &matchingChecker{s: s} }

// Sent implements Observer.
func (c *matchingChecker) Sent(h *Host, m *core.Message) {
	if m.Kind != core.MsgAppend || m.Group != core.DefaultGroup {
		return
	}
	before := m.Log
	for i := range m.Entries {
		e := &m.Entries[i]
		if e.Index != before.Index+1 || e.Term < before.Term || e.Term > m.Term {
			c.s.w.Fail("log matching", "host %d sends %v after %v in term %d",
				h.ID, e.Position, before, m.Term)
		}
		c.s.addEntry(h, before.Term, e)
		before = e.Position
	}
}

// addEntry adds an entry of a host, with the term of its predecessor, and compares it with the
// entry of other hosts.
func (s *oracle) addEntry(h *Host, before core.Term, e *core.Entry) {
	was := s.entries.add(before, e, s.w.now)
	switch {
	case was == nil:
	case was.previousTerm != before:
		s.w.Fail("log matching", "%v follows term %d, but at host %d term %d",
			e.Position, was.previousTerm, h.ID, before)
	case was.entry.Kind != e.Kind, was.entry.Time != e.Time,
		!bytes.Equal(was.entry.Data, e.Data):
		s.w.Fail("log matching", "%v is %v %x, at host %d it is %v %x",
			e.Position, was.entry.Kind, was.entry.Data, h.ID, e.Kind, e.Data)
	}
}
