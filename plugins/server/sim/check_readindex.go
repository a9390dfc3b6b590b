package sim

import "github.com/tidelock-raft/tidelock/core"

// readIndexChecker checks that the read index for a follower covers all entries that were committed
// when the follower asked (thesis §6.4). Clients notice an outdated index only if they read a value
// that those entries have changed.
type readIndexChecker struct {
	Bystander
	s         *oracle
	committed map[readRequest]core.Index // when the request was sent
}

// readRequest identifies a MsgReadIndex. Tokens are unique only within a term.
type readRequest struct {
	from  core.NodeID
	term  core.Term
	token uint64
}

func newReadIndexChecker(s *oracle) Observer {
	return &readIndexChecker{s: s, committed: map[readRequest]core.Index{}}
}

// Sent implements Observer.
func (c *readIndexChecker) Sent(h *Host, m *core.Message) {
	switch {
	case m.Kind == core.MsgReadIndex && m.Token != 0: // without a token it only announces a start
		c.committed[readRequest{h.ID, m.Term, m.Token}] = c.s.commit
	case m.Kind == core.MsgReadIndexReply && !m.Reject:
		if want := c.committed[readRequest{m.To, m.Term, m.Token}]; m.Commit < want {
			c.s.w.Fail("read index", "host %d sends %v, but %d was committed before the request",
				h.ID, *m, want)
		}
	}
}
