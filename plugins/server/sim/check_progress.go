package sim

import "github.com/tidelock-raft/tidelock/core"

// progressChecker checks that term and commit index never decrease while a node runs, nor the
// applied index except by a restore (Raft figure 2), and that a node starts with at least the state
// on its disk.
type progressChecker struct {
	Bystander
	s    *oracle
	last map[core.NodeID]core.GroupStatus // after the last step of this incarnation
}

func newProgressChecker(s *oracle) Observer {
	return &progressChecker{s: s, last: map[core.NodeID]core.GroupStatus{}}
}

// Started implements Observer.
func (c *progressChecker) Started(h *Host) {
	d := c.s.disk(h.ID)
	c.last[h.ID] = core.GroupStatus{Term: d.hard.Term, CommitIndex: d.hard.Commit}
}

// Stepped implements Observer.
func (c *progressChecker) Stepped(h *Host) {
	was, now := c.last[h.ID], *c.s.lastStatus(h)
	switch {
	case now.Term < was.Term, now.CommitIndex < was.CommitIndex,
		now.AppliedIndex < was.AppliedIndex && now.SnapshotIndex <= was.SnapshotIndex:
		c.s.w.Fail("progress", "host %d: term %d, commit %d, applied %d after %d, %d, %d", h.ID,
			now.Term, now.CommitIndex, now.AppliedIndex, was.Term, was.CommitIndex, was.AppliedIndex)
	case now.AppliedIndex > now.CommitIndex, now.CommitIndex > now.LastIndex:
		c.s.w.Fail("progress", "host %d: applied %d, commit %d, last %d",
			h.ID, now.AppliedIndex, now.CommitIndex, now.LastIndex)
	}
	c.last[h.ID] = now
}
