package engine

import (
	"errors"
	"math"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// newCrowd returns a desk that leads so many groups alone.
func newCrowd(t *testing.T, c Config, groups core.GroupID) *desk {
	c.Node = 1
	d := newDesk(t, c, 1)
	for id := core.GroupID(2); id <= groups; id++ {
		d.open(id, members(1))
	}
	for _, g := range d.engine.groups {
		d.until("leader", func() bool { return g.readiness.applied > 0 })
	}
	return d
}

// TestUnappliedEntriesShareOneLimit: machines that never finish get 1.5 times the limit together,
// and a machine alone all of it. Another machine still gets its entries.
func TestUnappliedEntriesShareOneLimit(t *testing.T) {
	const limit, size = 100_000, 1000
	for _, groups := range []core.GroupID{1, 8} {
		d := newCrowd(t, Config{Raft: raft.Config{MaxApplyBytes: limit, MaxMessageBytes: 4000}}, groups)
		stuck, handed := max(groups-1, 1), 0
		for range 150 {
			for id := range stuck {
				d.ask(notes{}, to(id+1, command(1, size)))
			}
			d.step()
			d.in.Applied = nil
		}
		for _, g := range d.engine.groups {
			handed += g.raft.Backlog().Unapplied
		}
		if handed > limit*3/2 || groups == 1 && handed < limit-4000 {
			t.Errorf("%d groups: %d bytes are handed out, the limit is %d", groups, handed, limit)
		}
		if n := (notes{}); groups > 1 {
			d.ask(n, to(groups, command(1, size)))
			d.until("answer of the free group", func() bool { return n[1].Index > 0 })
		}
	}
}

// TestUncommittedEntriesShareOneLimit: groups that cannot commit leave room for another.
func TestUncommittedEntriesShareOneLimit(t *testing.T) {
	const limit, groups = 100_000, 8
	d := newCrowd(t, Config{Raft: raft.Config{MaxUncommittedBytes: limit}}, groups)
	total := 0
	for _, g := range d.engine.groups {
		for range 4 { // nothing is committed, as no write ends
			for token := range uint64(MaxHeld) {
				d.ask(notes{}, to(g.id, command(token, 0)))
			}
			d.slow()
		}
		own := g.raft.Backlog().Uncommitted
		total += own
		if own < limit/groups/2-core.EntryOverhead || own > limit*2/3 {
			t.Errorf("group %d has %d of %d bytes", g.id, own, limit)
		}
	}
	if total > limit*3/2 {
		t.Errorf("%d bytes are uncommitted, the limit is %d", total, limit)
	}
}

// TestForwardsAndReadsShareOneLimit: a group whose leader is silent leaves room for another.
func TestForwardsAndReadsShareOneLimit(t *testing.T) {
	c := placedConfig
	c.MaxForwards = 100
	p := newReplicas(t, c, 2)
	d := p.followerOf(2)
	data := make([]byte, maxGatheredBytes/64)
	for kind, want := range map[core.RequestKind]int{core.RequestCommand: 50, core.RequestQuery: 32} {
		n := notes{}
		for token := range uint64(200) {
			d.ask(n, core.Request{Group: 2, Kind: kind, Token: token, Data: data})
		}
		d.step()
		if len(n) != 200-want || !errors.Is(n[199].Err, core.ErrBusy) {
			t.Errorf("kind %d: %d requests wait, want %d", kind, 200-len(n), want)
		}
	}
	if d.engine.forwards.full(&core.Request{Group: 1}) {
		t.Error("the other group cannot forward")
	}
}

// logger is a desk whose machines take their snapshots at once.
type logger struct {
	*desk
	applied   map[core.GroupID]core.Position
	snapshots map[core.GroupID]int
}

func newLogger(t *testing.T, groups core.GroupID) *logger {
	c := Config{SnapshotBytes: 1 << 20, TailBytes: 1 << 20, DigestTicks: 10}
	c.Raft.CacheBytes = 64 << 10
	return &logger{newCrowd(t, c, groups), map[core.GroupID]core.Position{}, map[core.GroupID]int{}}
}

// run runs steps, each with a command of 16 KiB for the groups from 1 to last.
func (l *logger) run(steps int, last core.GroupID) {
	q := command(1, 16<<10)
	for range steps {
		for id := range last {
			l.ask(notes{}, to(id+1, q))
		}
		l.step()
		for _, w := range l.out.Work {
			if n := len(w.Entries); n > 0 {
				l.applied[w.Group] = w.Entries[n-1].Position
			}
			at := l.applied[w.Group]
			if w.Note {
				l.in.Noted = append(l.in.Noted, Noted{Group: w.Group, At: at})
			}
			if w.Save {
				l.snapshots[w.Group]++
				saved := Saved{Group: w.Group, OK: true, Meta: core.SnapshotMeta{Position: at}}
				l.in.Saved = append(l.in.Saved, saved)
			}
		}
	}
}

// logBytes returns how much all logs hold.
func (l *logger) logBytes() (bytes int) {
	for _, g := range l.engine.Status() {
		if g.FirstIndex > g.LastIndex {
			continue
		}
		entries, err := l.store.Entries(nil, g.Group, g.FirstIndex, g.LastIndex+1, math.MaxInt)
		if err != nil {
			l.t.Fatal(err)
		}
		for i := range entries {
			bytes += entries[i].Size()
		}
	}
	return bytes
}

// TestLogsShareOneBudget: 32 groups would each keep the 4 MiB between two checkpoints. Once they
// are idle, they keep half of the budget at most, and a busy group has its whole distance.
func TestLogsShareOneBudget(t *testing.T) {
	const groups, budget, tails = 32, nodeDistances << 20, nodeTails << 20
	l := newLogger(t, groups)
	for range 30 {
		l.run(5, groups)
		if l.logBytes() > 3*budget+tails {
			t.Fatalf("the logs hold %d bytes, the budget is %d", l.logBytes(), budget)
		}
	}
	l.run((dropTailAfter+2)*10, 0)
	if got := l.logBytes(); got > budget/2 {
		t.Errorf("idle logs hold %d bytes, the budget is %d", got, budget)
	}
	clear(l.snapshots)
	l.run(4*64, 1)
	if l.snapshots[1] < 2 || l.snapshots[1] > 5 {
		t.Errorf("%d snapshots within four distances", l.snapshots[1])
	}
}

// TestCachesShareOneBudget: idle groups have none. A group that is alone again has its own limits.
func TestCachesShareOneBudget(t *testing.T) {
	const groups = 2 * nodeCaches
	l := newLogger(t, groups)
	first := l.engine.groups[0]
	l.run(3, groups)
	if first.raft.Limits().CacheBytes != 32<<10 {
		t.Errorf("busy: got %+v, want half of a cache", first.raft.Limits())
	}
	l.run(restAfter*10+20, 0)
	if first.raft.Limits().CacheBytes != 0 || first.batch != nil {
		t.Errorf("idle: got %+v and room for %d commands", first.raft.Limits(), cap(first.batch))
	}
	for id := core.GroupID(2); id <= groups; id++ {
		l.closeReplica(id)
	}
	l.step()
	want := raft.Limits{CacheBytes: 64 << 10, UncommittedBytes: 64 << 20, ApplyBytes: 64 << 20}
	if got := first.raft.Limits(); got != want || first.config.TailBytes != 1<<20 ||
		l.engine.budget.used != first.used {
		t.Errorf("alone: got %+v and %+v", got, l.engine.budget)
	}
}
