package engine

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// newNeedy returns a node that takes a snapshot every 8 entries, and whose reader needs *from.
func newNeedy(t *testing.T, from *core.Index) (*workshop, *group) {
	w := newWorkshop(t, 1, 1)
	e := w.desks[0].engine
	g := e.byID[1]
	g.config.SnapshotEntries, g.config.DigestEvery, g.config.TailEntries = 8, 4, 0
	g.config.NeededFrom = func(core.GroupID) core.Index { return *from }
	return w, g
}

func TestLogKeepsWhatAReaderNeeds(t *testing.T) {
	from := core.Index(3)
	w, g := newNeedy(t, &from)
	for range 50 {
		w.command(1, 3)
	}
	snapshot := g.raft.Snapshot().Index
	for _, next := range []core.Index{3, 20, snapshot + 1} {
		from = next
		w.run(g.config.DigestTicks)
		if first := g.raft.Status().First; first != from || snapshot < 40 {
			t.Errorf("got entries from %d and a snapshot at %d, want them from %d", first, snapshot, from)
		}
	}
}

func TestReaderThatStallsFillsNoDisk(t *testing.T) {
	from := core.Index(1)
	w, g := newNeedy(t, &from)
	g.budget.tailBytes = 8 * (8 + core.EntryOverhead) // the entries between two snapshots
	for range 200 {
		w.command(1, 3)
	}
	kept := g.raft.Snapshot().Index + 1 - g.raft.Status().First
	if kept < 8*(neededTails-1) || kept > 8*neededTails {
		t.Errorf("got %d entries before the snapshot, want about %d", kept, 8*neededTails)
	}
	g.relief.isShort = true
	w.run(g.config.DigestTicks)
	if first := g.raft.Status().First; first <= g.raft.Snapshot().Index {
		t.Errorf("on a full disk: got entries from %d", first)
	}
}
