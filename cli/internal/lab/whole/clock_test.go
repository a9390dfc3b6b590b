package whole

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// wantLogAhead commits an entry, and checks its time against the true one.
func (f *fleet) wantLogAhead(want time.Duration) {
	f.t.Helper()
	leader := f.do(2, core.RequestProbe, "").Leader
	got := time.Until(time.Unix(0, f.Host(leader).Group().AppliedTime))
	if (got - want).Abs() > 100*time.Millisecond {
		f.t.Errorf("node %d has stamped a time %v ahead, want %v", leader, got, want)
	}
}

func TestLeaderStampsTheTimeOfTheMajority(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		for _, step := range []time.Duration{month, -month, time.Minute} {
			f.Host(1).SetClock(step)
			f.wantLogAhead(0)
			f.Pass(10 * time.Second)
			f.wantLogAhead(0)
			f.wantCauses("clock_skew[1]")
		}
		f.Host(1).Stop() // and is elected again with its wrong clock
		f.Host(1).Start()
		for range 100 {
			f.Pass(30 * time.Millisecond)
			f.wantLogAhead(0)
		}
		if g := f.Host(1).Group(); g.Role != "leader" {
			t.Errorf("node 1 is %s", g.Role)
		}
		f.Host(1).SetClock(0)
		f.wantCauses("")
		for _, h := range f.hosts { // the majority is followed
			h.SetClock(month)
		}
		f.Pass(time.Second)
		f.wantLogAhead(month)
	})
}

// TestOneOfTwoClocksMovesTheLogNeitherWay: neither is a majority.
func TestOneOfTwoClocksMovesTheLogNeitherWay(t *testing.T) {
	withFleet(t, 2, nil, func(t *testing.T, f *fleet) {
		for _, c := range []struct {
			id   core.NodeID
			step time.Duration
		}{{1, month}, {2, month}, {2, -month}} {
			f.Host(c.id).SetClock(c.step)
			f.Pass(10 * time.Second)
			f.wantLogAhead(0)
			f.Host(c.id).SetClock(0)
			f.Pass(time.Second)
		}
	})
}

func TestLogThatIsAheadIsAFinding(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		for _, step := range []time.Duration{20 * time.Second, 0} {
			for _, h := range f.hosts {
				h.SetClock(step)
			}
			f.Pass(time.Second)
			f.do(1, core.RequestProbe, "")
		}
		f.Pass(30 * time.Second) // the newest entry is in the past, the next would not be
		f.wantCauses("log_ahead[]")
		f.wantLogAhead(16900 * time.Millisecond)
		f.Pass(3 * time.Minute)
		f.wantCauses("")
		f.wantLogAhead(0)
	})
}

const month = 30 * 24 * time.Hour
