package engine

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// period is Config.LogAge of these tests, in ticks.
const period = 1000

// newAging returns a workshop whose nodes have that period.
func newAging(t *testing.T, groups core.GroupID) *workshop {
	w := newWorkshop(t, groups, 1, 2, 3)
	for _, d := range w.desks {
		d.engine.config.LogAge = period * 10e6
	}
	w.run(200)
	return w
}

// wantGone checks for each node whether its log of a group begins after an index.
func (w *workshop) wantGone(g core.GroupID, at core.Index, want bool) {
	w.t.Helper()
	for _, d := range w.desks {
		if s := d.engine.StatusOf(g); s.FirstIndex > at != want {
			w.t.Fatalf("node %d has entries from %d; want %d to be gone: %t",
				d.engine.config.Node, s.FirstIndex, at, want)
		}
	}
}

func (w *workshop) lastOf(g core.GroupID) core.Index {
	return w.desks[0].engine.StatusOf(g).LastIndex
}

func TestDefaultPeriodIsHalfAnHour(t *testing.T) {
	if got := newDesk(t, Config{Node: 1}, 1).engine.Period(); got != 30*60e9 {
		t.Errorf("got %d ns", got)
	}
}

func TestQuietGroupDropsItsLogOnceAndRests(t *testing.T) {
	w := newAging(t, 2)
	w.command(2, 10)
	last := w.lastOf(2)
	w.run(period)
	w.wantGone(2, last, false)
	w.run(period)
	w.wantGone(2, last, true)
	w.desks[0].ask(notes{}, core.Request{Group: 2, Kind: core.RequestProbe})
	w.run(4 * period)
	for id, m := range w.machines {
		if want := int(id.group) - 1; m.attempts != want {
			t.Errorf("%+v has taken %d snapshots, want %d", id, m.attempts, want)
		}
	}
	if got := w.lastOf(2); got != last+1 {
		t.Errorf("the log ends at %d, want only the probe after %d", got, last)
	}
}

func TestSlowWritesGetASnapshotInEachPeriod(t *testing.T) {
	for _, apart := range []int{20, 100, 170} { // never idle, nearly, and often
		w := newAging(t, 1)
		var written []core.Index
		for n := range 6 * period / apart {
			w.command(1, apart)
			written = append(written, w.lastOf(1))
			if old := n - 2*period/apart; old >= 0 {
				w.wantGone(1, written[old], true)
			}
		}
		if n := w.machines[replicaID{1, 1}].attempts; n > 8 {
			t.Errorf("every %d ticks: got %d snapshots in 6 periods", apart, n)
		}
	}
}

func TestLeaderKeepsOldEntriesForAMemberThatIsBehind(t *testing.T) {
	w := newAging(t, 1)
	leader := w.leader()
	away := w.desks[int(leader.engine.config.Node)%3].engine.config.Node
	w.cut[away] = true
	leader.ask(notes{}, command(1, 8))
	for leader.engine.StatusOf(1).SnapshotIndex == 0 {
		w.run(1)
	}
	w.run(period - 20)
	if s := leader.engine.StatusOf(1); s.FirstIndex >= s.SnapshotIndex+1 {
		t.Errorf("within a period: got entries from %d", s.FirstIndex)
	}
	w.run(40)
	if s := leader.engine.StatusOf(1); s.FirstIndex != s.SnapshotIndex+1 {
		t.Errorf("after a period: got entries from %d", s.FirstIndex)
	}
}

func TestLargeStateLengthensThePeriod(t *testing.T) {
	w := newAging(t, 1)
	w.size = 40 << 20
	for range 60 {
		w.command(1, period/10)
	}
	seconds := w.desks[0].engine.Period() / 1e9
	if n := w.machines[replicaID{1, 1}].attempts; n != 2 || seconds != 40 {
		t.Errorf("got %d snapshots in a minute, and a period of %d s; want 2 and 40", n, seconds)
	}
}

func TestRestartPostponesNoSnapshot(t *testing.T) {
	w := newWorkshop(t, 1, 1)
	d := w.desks[0]
	d.in.Wall = 1e9
	w.command(1, 10)
	last := w.lastOf(1)
	d.restart(Config{}, false, 1)
	for range (startTicks + 2) * 100 {
		d.in.Wall = 3600e9
		w.run(1)
	}
	if got := d.engine.StatusOf(1).SnapshotIndex; got < last {
		t.Errorf("got a snapshot at %d, want one with %d", got, last)
	}
}

func TestPurgeAndAgeWaitForAReader(t *testing.T) {
	for _, purges := range []bool{true, false} {
		w, from, wait := newWorkshop(t, 1, 1, 2, 3), core.Index(2), 300
		if !purges {
			w, wait = newAging(t, 1), 3*period
		}
		w.command(1, 10)
		last := w.lastOf(1)
		for _, d := range w.desks {
			d.engine.config.NeededFrom = func(core.GroupID) core.Index { return from }
			if purges {
				d.in.Purges = []Purge{{1, last}, {1, last + 100}} // the second is ignored
			}
		}
		w.run(wait)
		w.wantGone(1, 2, false)
		from = w.lastOf(1) + 1
		w.run(110)
		w.wantGone(1, last, true)
	}
}

func TestAgeTakesNoEntryFromAReaderThatStalls(t *testing.T) {
	w, from := newAging(t, 1), core.Index(2)
	for _, d := range w.desks {
		d.engine.config.NeededFrom = func(core.GroupID) core.Index { return from }
		d.engine.budget.tailBytes = 1 // as the share of one among many groups
	}
	for range 4 {
		w.command(1, period+period/2)
	}
	w.wantGone(1, from, false)
	from = w.lastOf(1) + 1
	w.run(2 * period)
	w.wantGone(1, from-1, true)
}
