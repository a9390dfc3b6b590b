package sim

import "github.com/tidelock-raft/tidelock/core"

// digestsChecker checks that all machines have the same digest at the same index.
type digestsChecker struct {
	Bystander
	s       *oracle
	digests map[core.Index]seenDigest
}

// seenDigest is the first digest at an index.
type seenDigest struct {
	host   core.NodeID
	digest uint64
}

func newDigestsChecker(s *oracle) Observer {
	return &digestsChecker{s: s, digests: map[core.Index]seenDigest{}}
}

// Applied implements Observer.
func (c *digestsChecker) Applied(h *Host, entries []core.Entry, _ []core.Result) {
	if n := len(entries); n > 0 {
		c.compare(h, entries[n-1].Index)
	}
}

func (c *digestsChecker) compare(h *Host, i core.Index) {
	now := seenDigest{h.ID, c.s.digest(h)}
	was, ok := c.digests[i]
	if !ok {
		c.digests[i] = now
	} else if was.digest != now.digest {
		c.s.w.Fail("equal digests", "at index %d: %x at host %d, %x at host %d",
			i, now.digest, now.host, was.digest, was.host)
	}
}

// Checkpoint implements Observer.
func (c *digestsChecker) Checkpoint() {
	last := core.Index(0)
	for _, h := range c.s.w.Hosts {
		if h.Up() {
			last = max(last, c.s.status(h).AppliedIndex)
		}
	}
	for _, h := range c.s.w.Hosts {
		if h.Up() && c.s.status(h).AppliedIndex == last {
			c.compare(h, last)
		}
	}
}
