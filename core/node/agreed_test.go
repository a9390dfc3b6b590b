package node

import (
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// wrongClock is a clock whose time of day is off by some minutes.
type wrongClock struct {
	now     core.Instant
	minutes int
}

func (c *wrongClock) Now() core.Instant { return c.now }
func (c *wrongClock) Wall() int64       { return c.wallOf(c.minutes) }

// wallOf returns the time of day of a clock that is off by some minutes.
func (c *wrongClock) wallOf(minutes int) int64 {
	return 1e18 + int64(c.now) + int64(minutes)*int64(time.Minute)
}

func TestAgreedClockFollowsTheMedianOfTheVoters(t *testing.T) {
	const silent = 1 << 20
	type round struct {
		clocks []int // of the nodes from 1 on, in minutes; node 1 has the AgreedClock
		want   int
	}
	for name, c := range map[string]struct {
		voters []core.NodeID
		rounds []round
	}{
		"alone": {[]core.NodeID{1}, []round{{[]int{0}, 0}, {[]int{9}, 9}, {[]int{-9}, -9}}},
		"one of three": {[]core.NodeID{1, 2, 3}, []round{
			{[]int{9, 0, 0}, 0}, {[]int{-9, 0, 0}, 0}, {[]int{0, 9, 0}, 0}, {[]int{9, 0, -9}, 0}}},
		"a majority": {[]core.NodeID{1, 2, 3}, []round{{[]int{0, 0, 0}, 0}, {[]int{0, 9, 9}, 9}}},
		"cut off": {[]core.NodeID{1, 2, 3}, []round{
			{[]int{9, 0, 0}, 0}, {[]int{9, silent, silent}, 0}, {[]int{-9, silent, silent}, 0}}},
		"never heard": {[]core.NodeID{1, 2, 3}, []round{
			{[]int{9, silent, silent}, 9}, {[]int{0, silent, silent}, 0}}},
		"two of three answer": {[]core.NodeID{1, 2, 3}, []round{
			{[]int{9, 0, 0}, 0}, {[]int{9, 0, silent}, 0}, {[]int{0, -9, silent}, 0}}},
		"two": {[]core.NodeID{1, 2}, []round{
			{[]int{0, 9}, 0}, {[]int{9, 0}, 0}, {[]int{-9, 0}, 0}, {[]int{0, -9}, 0}, {[]int{9, 9}, 9}}},
		"four": {[]core.NodeID{1, 2, 3, 4}, []round{
			{[]int{-9, 0, 0, 0}, 0}, {[]int{9, 9, 0, 0}, 0}, {[]int{-9, -9, 0, 0}, 0}}},
		"a learner": {[]core.NodeID{2, 3, 4}, []round{
			{[]int{9, 9, 0, 0}, 0}, {[]int{9, 9, 0, silent}, 0}, {[]int{9, 9, silent, silent}, 0}}},
	} {
		own := new(wrongClock)
		agreed := NewAgreedClock(own)
		for i, r := range c.rounds {
			own.now, own.minutes = own.now+4e9, r.clocks[0]
			for _, id := range agreed.compare(1, c.voters) {
				if minutes := r.clocks[id-1]; minutes != silent {
					agreed.record(id, own.wallOf(minutes), own.now, own.now)
				}
			}
			agreed.compare(1, c.voters)
			own.now += 1e9
			if got := time.Duration(agreed.Wall() - own.wallOf(r.want)); got.Abs() > time.Millisecond {
				t.Errorf("%s, round %d: the time is off by %v", name, i, got)
			}
		}
	}
}

// TestDelayedAnswersDoNotMoveTheAgreedClock as those that a paused node finds in its queue.
func TestDelayedAnswersDoNotMoveTheAgreedClock(t *testing.T) {
	voters := []core.NodeID{1, 2, 3}
	for delay, wantDue := range map[core.Instant][]core.NodeID{maxRoundTrip: nil, 60e9: {2, 3}} {
		own := &wrongClock{now: 1e9}
		agreed, asked, wall := NewAgreedClock(own), own.now, own.Wall()
		own.now += delay
		agreed.record(2, wall, asked, own.now)
		agreed.record(3, wall, asked, own.now)
		if due := agreed.compare(1, voters); agreed.Wall() != own.Wall() || !slices.Equal(due, wantDue) {
			t.Errorf("after %d ns: off by %d ns, asks %v", delay, agreed.Wall()-own.Wall(), due)
		}
	}
}

// settableClock is a wrongClock that says when it is set.
type settableClock struct {
	wrongClock
	onSet func()
}

func (c *settableClock) OnSet(f func()) { c.onSet = f }

func TestAgreedClockFollowsAClockThatIsSetAtOnce(t *testing.T) {
	own := &settableClock{wrongClock: wrongClock{now: 1}}
	c, voters := NewAgreedClock(own), []core.NodeID{1, 2, 3}
	for _, id := range voters[1:] {
		c.record(id, own.Wall(), own.now, own.now)
	}
	c.compare(1, voters)
	own.now, own.minutes = 2, 60
	own.onSet()
	c.compare(1, voters)
	if got, want := c.Wall(), own.Wall(); got != want {
		t.Errorf("got %d, want %d", got, want)
	}
}
