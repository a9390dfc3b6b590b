package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// workshop is a pool whose machines report their time and size, and write snapshots at once.
type workshop struct {
	*pool
	cost     time.Duration // of a command
	took     time.Duration // by a snapshot
	size     int64         // of each state
	fails    bool          // snapshots do
	machines map[replicaID]*model
}

type replicaID struct {
	node  core.NodeID
	group core.GroupID
}

type model struct {
	at           core.Position
	spent, saved int64
	attempts     int
}

// newWorkshop starts nodes with the defaults, and the groups up to last on each.
func newWorkshop(t *testing.T, last core.GroupID, ids ...core.NodeID) *workshop {
	w := &workshop{pool: newPool(t, Config{}, ids...), machines: map[replicaID]*model{}}
	for _, d := range w.desks {
		for g := core.GroupID(1); g <= last; g++ {
			if g > 1 {
				d.open(g, members(ids...))
			}
			w.machines[replicaID{d.engine.config.Node, g}] = new(model)
		}
	}
	w.run(300)
	return w
}

func (w *workshop) run(ticks int) {
	for range ticks {
		w.step()
		for _, d := range w.desks {
			d.in.Applied = d.in.Applied[:0]
			for _, task := range d.out.Work {
				w.do(d, task)
			}
		}
	}
}

func (w *workshop) do(d *desk, task Work) {
	m := w.machines[replicaID{d.engine.config.Node, task.Group}]
	for _, e := range task.Entries {
		m.at = e.Position
		if e.Kind == core.EntryCommand {
			m.spent += int64(w.cost)
		}
	}
	d.in.Applied = append(d.in.Applied, Applied{
		Group: task.Group, Index: m.at.Index, Spent: m.spent, Size: w.size, Peak: w.size,
	})
	if task.Note {
		d.in.Noted = append(d.in.Noted, Noted{Group: task.Group, At: m.at, Digest: 7})
	}
	if task.Save {
		m.attempts++
		m.saved = m.spent
		d.in.Saved = append(d.in.Saved, Saved{
			Group: task.Group, OK: !w.fails, Meta: core.SnapshotMeta{Position: m.at, Size: w.size + 1},
			Spent: m.spent, Size: w.size, Took: int64(w.took),
		})
	}
}

func (w *workshop) command(g core.GroupID, ticks int) {
	w.desks[0].ask(notes{}, to(g, command(1, 8)))
	w.run(ticks)
}

func TestReplayOfANodeStaysShort(t *testing.T) {
	for _, groups := range []core.GroupID{1, 20} {
		w := newWorkshop(t, groups, 1, 2, 3)
		w.cost = 200 * time.Millisecond
		for n := range core.GroupID(200) { // fewer than a checkpoint needs
			w.command(1+n%groups, 20)
			for _, d := range w.desks {
				var replay int64
				for _, g := range d.engine.groups {
					m := w.machines[replicaID{g.node, g.id}]
					replay += m.spent - m.saved
				}
				if replay > overdueReplay {
					t.Fatalf("%d groups: node %d would replay %v", groups, d.engine.config.Node,
						time.Duration(replay))
				}
			}
		}
		if m := w.machines[replicaID{1, 1}]; m.attempts == 0 || m.attempts > 9 {
			t.Errorf("%d groups: got %d snapshots for 40 s of work", groups, m.attempts)
		}
	}
}

func TestFollowerThatIsSlowerGetsACheckpoint(t *testing.T) {
	w := newWorkshop(t, 1, 1, 2, 3)
	slow := w.desks[int(w.leader().engine.config.Node)%3]
	w.machines[replicaID{slow.engine.config.Node, 1}].spent = longReplay
	for range 10 {
		w.command(1, 20)
	}
	for _, d := range w.desks {
		if got := d.engine.Status()[0].SnapshotIndex; (got > 0) != (d == slow) {
			t.Errorf("node %d has a snapshot at %d", d.engine.config.Node, got)
		}
	}
}

func TestStateThatHasShrunkLeavesNoLog(t *testing.T) {
	for _, c := range []struct {
		name       string
		from, to   int64
		ticks      int
		wantsEmpty bool
	}{
		{"most is gone", 10 << 20, 4 << 20, 500, true},
		{"less is gone", 10 << 20, 6 << 20, 500, false},
		{"for a moment", 10 << 20, 0, 150, false},
		{"a small state", 10 << 10, 0, 500, false},
	} {
		w := newWorkshop(t, 1, 1, 2, 3)
		w.size = c.from
		w.command(1, 10)
		w.size = c.to
		w.command(1, c.ticks)
		for _, d := range w.desks {
			s := d.engine.Status()[0]
			if (s.FirstIndex > s.LastIndex) != c.wantsEmpty || (s.SnapshotIndex > 0) != c.wantsEmpty {
				t.Errorf("%s: got entries %d to %d, and a snapshot at %d", c.name, s.FirstIndex,
					s.LastIndex, s.SnapshotIndex)
			}
		}
	}
}

func TestFailedSnapshotIsRepeatedAfterPauses(t *testing.T) {
	w := newWorkshop(t, 1, 1)
	w.cost, w.fails = longReplay, true
	w.command(1, 2000)
	if got := w.machines[replicaID{1, 1}].attempts; got != 4 {
		t.Errorf("got %d attempts in 20 s, want those after 0, 2, 6 and 14 s", got)
	}
	w.fails = false
	w.run(1200)
	if s := w.desks[0].engine.Status()[0]; s.SnapshotIndex != s.LastIndex {
		t.Errorf("got a snapshot at %d of %d", s.SnapshotIndex, s.LastIndex)
	}
}

func TestFailuresOnAFullDiskDoNotLengthenThePause(t *testing.T) {
	w := newWorkshop(t, 1, 1)
	w.cost, w.fails = longReplay, true
	g := w.desks[0].engine.byID[1]
	for range 6 {
		g.relief.isShort, g.saving.wanted = true, true // as by a Relief
		w.command(1, 200)
	}
	attempts, pause := w.machines[replicaID{1, 1}].attempts, g.due.pausedUntil-g.ticks
	if attempts < 6 || pause > 2*g.config.DigestTicks {
		t.Errorf("got a pause of %d ticks after %d attempts, want the first pause", pause, attempts)
	}
}

func TestSnapshotMovesToTheFirstCheckpointThatWaits(t *testing.T) {
	for _, isPlanned := range []bool{false, true} {
		d := newDesk(t, Config{Node: 1, DigestEvery: 4}, 1)
		d.until("leader", d.leads)
		d.step()
		g := d.engine.byID[core.DefaultGroup]
		for range 20 {
			d.ask(notes{}, command(1, 100))
		}
		d.until("work", func() bool { return g.lastHandedOut > 20 })
		waiting, logBytes := slices.Clone(d.out.Work), g.logBytes()
		g.due.setTimes(longReplay, 0)
		if isPlanned {
			waiting = append(waiting, g.addCheckpoint(Work{Group: g.id}))
		}
		d.engine.SaveEarly(g.id, waiting)
		isSaved := func(w Work) bool { return w.Save }
		if !waiting[0].Save || slices.ContainsFunc(waiting[1:], isSaved) || g.saving.at != 4 ||
			g.sinceEntries != int(g.lastHandedOut)-4 || g.logBytes() != logBytes || *g.writing != 1 {
			t.Errorf("planned %v: got %+v, %d entries after it, and %d bytes of %d", isPlanned,
				g.saving, g.sinceEntries, g.logBytes(), logBytes)
		}
	}
}

func TestSnapshotsTakeABoundedShareOfTheWork(t *testing.T) {
	w := newWorkshop(t, 1, 1, 2, 3)
	w.cost, w.took = 200*time.Millisecond, 4*time.Second
	for range 200 {
		w.command(1, 20)
	}
	if got := w.machines[replicaID{1, 1}].attempts; got != 3 { // after 5 s, and then every 16 s
		t.Errorf("got %d snapshots for 40 s of work, want 3", got)
	}
}
