package engine

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// stamped runs steps until a command is written, while the wall clock is wall behind the monotonic
// one, and returns the time of the entry.
func (d *desk) stamped(wall core.Instant) (time int64) {
	d.t.Helper()
	d.ask(notes{}, command(1, 0))
	d.until("command", func() bool {
		d.in.Wall = int64(wall + d.now + 10e6) // as step will have it
		d.step()
		for _, u := range d.out.Write {
			for _, e := range u.Entries {
				if e.Kind == core.EntryCommand {
					time = e.Time
				}
			}
		}
		return time != 0
	})
	return time
}

// TestTimeOfTheLogGoesOn: a leader's clock is an hour fast for one command and then right again.
// The time of the log continues, for this leader and for the next one.
func TestTimeOfTheLogGoesOn(t *testing.T) {
	const day, hour, second = 24 * 3600e9, 3600e9, 1e9
	d := newDesk(t, Config{Node: 1}, 1)
	d.until("leader", d.leads)
	if got, want := d.stamped(day), int64(day+d.now); got != want {
		t.Errorf("a clock that is right: got %d, want %d", got, want)
	}
	d.stamped(day + hour)
	later := func(what string) {
		t.Helper()
		was, at := d.stamped(day), d.now
		d.now += second
		got, passed := d.stamped(day)-was, int64(d.now-at)
		if want := passed - passed/10; got < want-1 || got > want+1 {
			t.Errorf("%s: the log went on by %d ns within %d, want %d", what, got, passed, want)
		}
	}
	later("the same leader")

	state, err := d.store.State(core.DefaultGroup)
	if err != nil {
		t.Fatal(err)
	}
	d.engine = New(Config{Node: 1})
	log := groupLog{d.store, core.DefaultGroup}
	if err := d.engine.Open(core.DefaultGroup, state, log); err != nil {
		t.Fatal(err)
	}
	d.in.Reset()
	d.in.Wrote = 0
	d.until("leader again", d.leads)
	if got := d.stamped(day); got < int64(day+hour) {
		t.Errorf("the next leader: got %d, which is before what the log has", got)
	}
	later("the next leader")
}

// TestLeaderBesideEarlierVersionsKeepsItsClock: they report none, and one other clock of five is no
// majority with it.
func TestLeaderBesideEarlierVersionsKeepsItsClock(t *testing.T) {
	const day = 24 * 3600e9
	d := newDesk(t, Config{Node: 1}, 1, 2, 3, 4, 5)
	g := d.engine.byID[core.DefaultGroup]
	for _, c := range []struct {
		from       core.NodeID
		wall, want int64
	}{
		{2, 0, 9 * day}, {3, 2 * day, 9 * day}, {9, day, 9 * day}, {4, day, day}, {5, 3 * day, 2 * day},
	} {
		m := core.Message{Kind: core.MsgAppendReply, From: c.from}
		m.SetFeatureLevel(core.FeatureLevel3)
		m.SetWall(c.wall)
		g.recordClock(&m, 0)
		g.majority.agreedIn = 0
		if got := g.agreedWall(0, 9*day); got != c.want || m.FeatureLevel() != core.FeatureLevel3 {
			t.Errorf("after node %d: got %d at level %d, want %d", c.from, got, m.FeatureLevel(), c.want)
		}
	}
}

// TestClockOfASilentVoterDoesNotCount runs three voters, of which the first leads.
func TestClockOfASilentVoterDoesNotCount(t *testing.T) {
	const day, silent = 24 * 3600e9, 0
	type clocks [3]int64 // in days
	for name, c := range map[string]struct {
		phases []clocks // of 4 s each
		want   int64
	}{
		"a follower jumps too":       {[]clocks{{5, 5, 9}, {5, 5, silent}, {5, 9, silent}}, 5},
		"the leader jumps too":       {[]clocks{{5, 5, 9}, {5, 5, silent}, {9, 5, silent}}, 5},
		"a follower falls back too":  {[]clocks{{5, 5, 1}, {5, 5, silent}, {5, 1, silent}}, 5},
		"the leader falls back too":  {[]clocks{{5, 5, 1}, {5, 5, silent}, {1, 5, silent}}, 5},
		"the leader stays behind":    {[]clocks{{1, 5, 5}, {1, 5, silent}}, 5},
		"the leader stays ahead":     {[]clocks{{9, 9, 9}, {9, 5, 5}, {9, 5, silent}}, 5},
		"the leader is alone":        {[]clocks{{5, 5, 5}, {5, silent, silent}, {9, silent, silent}}, 5},
		"the other two are set":      {[]clocks{{5, 5, 5}, {5, 5, silent}, {9, 9, silent}}, 9},
		"the other two are set back": {[]clocks{{9, 9, 9}, {9, 9, silent}, {5, 5, silent}}, 5},
		"it returns":                 {[]clocks{{5, 5, 9}, {5, 5, silent}, {5, 9, 9}}, 9},
	} {
		g := newPool(t, Config{}, 1, 2, 3).lead().engine.byID[core.DefaultGroup]
		others := slices.DeleteFunc([]core.NodeID{1, 2, 3}, func(id core.NodeID) bool {
			return id == g.node
		})
		now, got := core.Instant(60e9), int64(0)
		for _, phase := range c.phases {
			for range 40 {
				now += 100e6
				for i, id := range others {
					if days := phase[i+1]; days != silent {
						m := core.Message{Kind: core.MsgAppendReply, From: id}
						m.SetWall(days*day + int64(now))
						g.recordClock(&m, now)
					}
				}
				got = g.agreedWall(now, phase[0]*day+int64(now)) - int64(now)
			}
		}
		if got != c.want*day {
			t.Errorf("%s: got day %d, want %d", name, got/day, c.want)
		}
	}
}

// TestNoEntryGetsTheTimeOfALeaderWhoseClockIsWrong has the entries that no request proposes at
// once.
func TestNoEntryGetsTheTimeOfALeaderWhoseClockIsWrong(t *testing.T) {
	const day = 24 * 3600e9
	for name, cause := range map[string]func(leader *desk){
		"a change after a roll call": func(leader *desk) {
			leader.ask(notes{}, change(t, step(core.ChangeAdd, 4)))
		},
		"a damaged snapshot": func(leader *desk) {
			g := leader.engine.byID[core.DefaultGroup]
			g.newestBody = g.lastHandedOut // it is idle
			leader.in.Damaged = append(leader.in.Damaged, Damaged{Group: core.DefaultGroup})
		},
	} {
		p := newPool(t, Config{}, 1, 2, 3)
		leader := p.lead()
		last := func() core.Index { return leader.engine.Status()[0].LastIndex }
		run := func() {
			for range 100 {
				for _, d := range p.desks {
					d.in.Wall = int64(day + d.now)
				}
				leader.in.Wall += 30 * day
				p.step()
			}
		}
		run()
		before := last()
		cause(leader)
		run()
		got := leader.engine.byID[core.DefaultGroup].raft.LastTime()
		if last() == before || got < day || got > 2*day {
			t.Errorf("%s: the log has grown from %v to %v, and is at day %d; want 1", name, before, last(),
				got/day)
		}
	}
}
