package server

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const month = 30 * 24 * time.Hour

// wantLogAhead commits an entry, and checks its time against the true one.
func (b *bubble) wantLogAhead(want time.Duration) {
	b.t.Helper()
	leader := b.do(2, core.RequestProbe, "").Leader
	got := time.Until(time.Unix(0, b.group(leader).AppliedTime))
	if (got - want).Abs() > 100*time.Millisecond {
		b.t.Errorf("node %d has stamped a time %v ahead, want %v", leader, got, want)
	}
}

func TestLeaderStampsTheTimeOfTheMajority(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		for _, step := range []time.Duration{month, -month, time.Minute} {
			b.hosts[1].clock.set(step)
			b.wantLogAhead(0)
			b.pass(10 * time.Second)
			b.wantLogAhead(0)
			b.wantCauses("clock_skew[1]")
		}
		b.stop(1) // and is elected again with its wrong clock
		b.start(1)
		for range 100 {
			b.pass(30 * time.Millisecond)
			b.wantLogAhead(0)
		}
		if g := b.group(1); g.Role != "leader" {
			t.Errorf("node 1 is %s", g.Role)
		}
		b.hosts[1].clock.set(0)
		b.wantCauses("")
		for _, h := range b.hosts { // the majority is followed
			h.clock.set(month)
		}
		b.pass(time.Second)
		b.wantLogAhead(month)
	})
}

// TestOneOfTwoClocksMovesTheLogNeitherWay: neither is a majority.
func TestOneOfTwoClocksMovesTheLogNeitherWay(t *testing.T) {
	inBubble(t, 2, nil, func(t *testing.T, b *bubble) {
		for _, c := range []struct {
			id   core.NodeID
			step time.Duration
		}{{1, month}, {2, month}, {2, -month}} {
			b.hosts[c.id].clock.set(c.step)
			b.pass(10 * time.Second)
			b.wantLogAhead(0)
			b.hosts[c.id].clock.set(0)
			b.pass(time.Second)
		}
	})
}

func TestLogThatIsAheadIsAFinding(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		for _, step := range []time.Duration{20 * time.Second, 0} {
			for _, h := range b.hosts {
				h.clock.set(step)
			}
			b.pass(time.Second)
			b.do(1, core.RequestProbe, "")
		}
		b.pass(30 * time.Second) // the newest entry is in the past, the next would not be
		b.wantCauses("log_ahead[]")
		b.wantLogAhead(16900 * time.Millisecond)
		b.pass(3 * time.Minute)
		b.wantCauses("")
		b.wantLogAhead(0)
	})
}
