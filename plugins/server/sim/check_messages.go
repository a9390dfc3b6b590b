package sim

import "github.com/tidelock-raft/tidelock/core"

// messagesChecker checks that a message is sent only when the state that it depends on is durable
// (Raft figure 2: respond after updating stable storage): a term before any message of that term,
// the own vote before the request for others (jraft#1245), a vote before it is granted
// (jraft#1243), and entries before they are acknowledged (etcd#14370). Pre-votes do not depend on
// durable state.
type messagesChecker struct {
	Bystander
	s *oracle
}

func newMessagesChecker(s *oracle) Observer { return &messagesChecker{s: s} }

// Sent implements Observer.
func (c *messagesChecker) Sent(h *Host, m *core.Message) {
	d := c.s.disk(h.ID)
	switch m.Kind {
	case core.MsgVote, core.MsgVoteReply, core.MsgAppend, core.MsgAppendReply, core.MsgReadIndex,
		core.MsgReadIndexReply, core.MsgTimeoutNow:
		if d.hard.Term < m.Term {
			c.fail(h, m, "its durable term is %d", d.hard.Term)
		}
	}
	switch {
	case m.Kind == core.MsgVote && !voted(d, m.Term, h.ID),
		m.Kind == core.MsgVoteReply && !m.Reject && !voted(d, m.Term, m.To):
		c.fail(h, m, "its durable vote is for %d", d.voted[m.Term])
	case m.Kind == core.MsgAppendReply && !m.Reject && m.Log.Index > 0 && !c.held(h, d, m):
		c.fail(h, m, "its disk ends at %v", d.last())
	}
}

// voted reports whether the disk prevents a vote for another candidate in the term: it has the
// vote, or is in a later term.
func voted(d *diskState, term core.Term, id core.NodeID) bool {
	return d.voted[term] == id || d.voted[term] == 0 && d.hard.Term > term
}

// held reports whether a host holds what it acknowledges. A host that is in a later term need only
// have held it, because a new leader may have truncated the log.
func (c *messagesChecker) held(h *Host, d *diskState, m *core.Message) bool {
	if d.holds(m.Log) {
		return true
	}
	k := c.s.entries.at(m.Log)
	return d.hard.Term > m.Term && k != nil && k.holders>>h.ID&1 == 1
}

func (c *messagesChecker) fail(h *Host, m *core.Message, format string, args ...any) {
	args = append([]any{h.ID, *m}, args...)
	c.s.w.Fail("durable messages", "host %d sends %v, but "+format, args...)
}
