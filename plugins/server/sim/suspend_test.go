package sim

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestLeaseAndSuspend is TestLeasePauseSkew with a suspended computer: the monotonic clock stops,
// as clock_gettime(2) describes, so only the time of day shows that the lease has expired.
func TestLeaseAndSuspend(t *testing.T) {
	o := Options{Nodes: 3}
	o.Engine.ClockDriftPPM = 1000
	staged(t, o, 4, func(s *stage) {
		s.lead(1)
		s.put("a", 1)
		s.run(Second)
		s.w.Net.Isolate(1)
		h := s.w.Host(1)
		h.Clock.suspend(s.w.now, 5*Second)
		h.Pause(5 * Second)
		op := &Operation{Host: 1, Name: "get", Args: []any{"a"}, Query: true, Level: core.Lease}
		s.leaderAmong(2, 3)
		s.put("a", 2)
		s.w.Ask(op, nil)
		s.until("end of the pause", func() bool { return h.paused <= s.w.now })
		if s.fate(op) == Acked {
			s.equal("read under a lease after 5 s asleep", fmt.Sprint(s.answer(op)), "2")
		}
	})
}
