package space

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// guessed is an empty machine that says the same of all commands.
type guessed struct {
	sized
	growth     int
	least      int64
	isDeferred bool
}

func (m *guessed) ExpectedGrowth([]byte) int          { return m.growth }
func (m *guessed) RoomFor([]byte) (int64, bool, bool) { return m.least, true, m.isDeferred }

func (n *fakeNode) admitTo(m *guessed, bytes int) (*session.Bound, *core.Failure) {
	return n.AdmitBounded(Command{
		Group: 2, Name: "m", Machine: of(m), Data: make([]byte, bytes), Bytes: bytes,
	})
}

func TestDoubtfulCallGetsABoundOnlyWithoutRoom(t *testing.T) {
	n, m := newFakeNode(t), &guessed{growth: -1}
	n.bytes = 20 * mib
	n.next(40 * mib)
	if b, f := n.admitTo(m, 100); b != nil || f != nil {
		t.Errorf("with room: got %v, %v", b, f)
	}
	n.next(40*mib, 20*mib)
	b, f := n.admitTo(m, 100)
	if f != nil || b == nil || b.Bytes != 0 || !strings.Contains(b.Refusal.Message, "node 2") {
		t.Errorf("without room: got %v, %v", b, f)
	}
}

func TestBurstLeavesTheRoomForASnapshot(t *testing.T) {
	n, m := newFakeNode(t), &guessed{growth: -1}
	n.config.Machine = func(core.GroupID) *session.Contract { return of(m) }
	n.next(64 * mib)
	check := func(when string, free int64) {
		t.Helper()
		n.next(free)
		b, f := n.admitTo(m, 10)
		if f != nil || b == nil || b.Bytes < 26*mib || b.Bytes > 30*mib {
			t.Fatalf("%s: got %v, %v, want a bound near half of the disk without its reserve", when, b, f)
		}
	}
	check("at first", 64*mib)
	m.bytes, n.log = 25*mib, 4096
	check("after short calls that store much", 64*mib)
	if !n.relief.Snapshot {
		t.Error("no snapshot is asked for, so Admit does not learn the size")
	}
	m.bytes, n.bytes = 28*mib, 25*mib
	check("after growth beside the snapshot", 39*mib)
	m.bytes, m.growth = 29*mib, 1
	n.next(39 * mib)
	if _, f := n.admitTo(m, 10); f == nil || f.Code != busy().Code {
		t.Errorf("before a snapshot shows the size: got %v, want busy", f)
	}
}

func TestFloodUsesUpOnlyItsOwnTrials(t *testing.T) {
	n, m := newFakeNode(t), &guessed{growth: 1}
	n.bytes = 20 * mib
	n.next(20 * mib)
	flood := func(length int) (tried int) {
		for range 1000 {
			if b, f := n.admitTo(m, length); b != nil {
				tried++
			} else if f == nil || f.Code != core.CodeDiskFull {
				t.Fatalf("got %v, want a bound or a refusal", f)
			}
		}
		return tried
	}
	for _, length := range []int{30_000, 200, 201} {
		if tried := flood(length); tried == 0 || tried*length > 128<<10 {
			t.Errorf("%d calls of %d bytes were tried, want some, and at most 128 KiB", tried, length)
		}
	}
	n.next(20 * mib)
	if tried := flood(200); tried == 0 || tried > 10 {
		t.Errorf("%d calls were tried in the next round, want a few", tried)
	}
}

// stored is a resident that enforces bounds.
type stored struct{ resident }

func (*stored) RoomFor([]byte) (int64, bool, bool) { return 0, true, false }

func TestBurstIsBoundedByTheMemory(t *testing.T) {
	m := &stored{resident{size: 10 * mib, effect: grows}}
	n := newMemoryNode(t, m, 20*mib)
	bound := func(length int) session.Bound {
		t.Helper()
		b, f := n.AdmitBounded(Command{Group: 2, Machine: of(m), Data: []byte{1}, Bytes: length})
		if f != nil || b == nil {
			t.Fatalf("got %v, %v, want a bound", b, f)
		}
		return *b
	}
	memory := session.MemoryBound{Exempt: 430 * mib, Peak: 520 * mib, Results: memoryLimit / 16}
	for range 2 { // also under a steady load, and for long commands
		for _, length := range append(slices.Repeat([]int{1}, 1000), 4*mib) {
			if b := bound(length); b.Bytes != 400*mib || b.Memory != memory {
				t.Fatalf("got %+v, want 400 MiB and %+v", b, memory)
			}
		}
		n.pass(1)
	}
	n.hears(2, memoryRoom{300 * mib, 100 * mib, 100 * mib, 1})
	if b := bound(1); b.Bytes != 120*mib || b.Memory.Peak != 180*mib ||
		!strings.Contains(b.Refusal.Message, "node 2") {
		t.Errorf("beside a smaller node: got %+v", b)
	}
	m.size, m.effect = 380*mib, shrinks
	n.pass(reportRounds + 1)
	if b := bound(1); b.Bytes != 0 || b.Memory.Peak != memory.Peak {
		t.Errorf("in a full machine: got %+v, want no growth, and the same peak", b)
	}
}

func TestMachinesShareTheRoomForBursts(t *testing.T) {
	r := &memoryRoom{limit: 1000 * mib, used: 300 * mib}
	for _, c := range []struct{ machines, active, admitted, growth, call int64 }{
		{1, 1, 0, 400, 600}, {2, 1, 0, 200, 600}, {50, 1, 0, 100, 600}, {50, 10, 0, 40, 150},
		{50, 1, 300, 300, 600},
	} {
		v := &memoryView{groups: map[core.GroupID]*tenant{}, active: int(c.active)}
		for g := range core.GroupID(c.machines) {
			v.groups[g] = &tenant{boundFor: c.admitted * mib}
		}
		b := v.boundIn(r, v.groups[0], new(core.Failure), false)
		if b.Bytes != c.growth*mib || b.Memory.Peak != c.call*mib {
			t.Errorf("%+v: got %+v", c, b)
		}
	}
}

func TestNewMachineWaitsOnlyIfMemoryIsShort(t *testing.T) {
	n := newMemoryNode(t, &resident{}, 0)
	for used, isBusy := range map[int64]bool{10 * mib: false, 300 * mib: true} {
		n.hears(2, memoryRoom{memoryLimit, used, used, 1})
		c := Command{Group: 9, Machine: of(nil), Data: []byte{1}, Bytes: 1}
		if f := n.Admit(c); (f != nil) != isBusy {
			t.Errorf("%d bytes in use: got %v", used, f)
		}
	}
}

func TestTimersGetTheRoomThatIsLeft(t *testing.T) {
	n, m := newFakeNode(t), &guessed{growth: -1, isDeferred: true}
	n.bytes = 20 * mib
	n.next(30 * mib) // 2 MiB beyond the snapshot and the reserve, and growth counts twice
	for range 2 {
		if b, f := n.admitTo(m, 10); f != nil || b == nil || b.Bytes != mib {
			t.Errorf("got %v, %v, want a bound of 1 MiB", b, f)
		}
		m.bytes = mib / 2 // within the round
	}
	m.least = 2 * mib
	s := core.GroupStatus{Group: 2}
	_, f := n.admitTo(m, 10)
	n.AddStatus(&s)
	if f == nil || s.FullNode != 1 {
		t.Errorf("got %v and full node %d for a timer that does not fit", f, s.FullNode)
	}
	n.next(40 * mib)
	if b, f := n.admitTo(m, 10); f != nil || b == nil || b.Bytes < 2*mib {
		t.Errorf("got %v, %v, although the timer fits now", b, f)
	}
}

// refusing is a guessed machine whose bounds have refused some growth.
type refusing struct {
	guessed
	refused int64
}

func (m *refusing) TakeRefusedGrowth() (n int64) {
	n, m.refused = m.refused, 0
	return n
}

func TestStatusShowsACallThatItsBoundHasRefused(t *testing.T) {
	n, m := newFakeNode(t), &refusing{refused: 20 * mib}
	n.config.Machine = func(core.GroupID) *session.Contract { return of(m) }
	want := func(when string, full core.NodeID) {
		t.Helper()
		n.next(64 * mib)
		s := core.GroupStatus{Group: 2}
		n.AddStatus(&s)
		if s.FullNode != full {
			t.Errorf("%s: got the full node %d, want %d", when, s.FullNode, full)
		}
	}
	want("after a call that fits now", 0)
	m.refused = 40 * mib
	want("after one that does not", 1)
	want("in the next round", 1)
	n.round += refusalRounds
	want("a minute later", 0)
}

// threeMachines is a fakeNode with the groups 2 to 4.
type threeMachines struct{ *fakeNode }

func (n threeMachines) DiskUses() []engine.DiskUse {
	uses := slices.Repeat(n.fakeNode.DiskUses(), 3)
	uses[1].Group, uses[2].Group = 3, 4
	return uses
}

func TestMachinesShareTheRoomOfADisk(t *testing.T) {
	n, all := newFakeNode(t), map[core.GroupID]*refusing{2: {}, 3: {}, 4: {}}
	n.node = threeMachines{n}
	n.config.Machine = func(g core.GroupID) *session.Contract { return of(all[g]) }
	bound := func(g core.GroupID) int64 {
		t.Helper()
		all[g].growth = -1
		b, f := n.AdmitBounded(Command{Group: g, Machine: of(all[g]), Data: []byte{1}, Bytes: 1})
		if f != nil || b == nil {
			t.Fatalf("got %v, %v, want a bound", b, f)
		}
		return b.Bytes
	}
	for range youngRounds + 1 {
		n.next(64 * mib)
	}
	all[2].refused = 25 * mib
	n.next(64 * mib)
	if bound(2) < 25*mib {
		t.Errorf("got the bound %d after a call of 25 MiB, which fits", bound(2))
	}
	n.round, n.log = n.round+refusalRounds, 4096
	for round := range 3 { // all use up their bounds, and no snapshot is taken
		n.next(64 * mib)
		var sum, most int64
		for g, m := range all {
			m.bytes = bound(g)
			sum, most = sum+m.bytes, max(most, m.bytes)
		}
		if sum < 36*mib || sum+most > 62*mib {
			t.Errorf("round %d: the machines have %d MiB, and the largest %d", round, sum/mib, most/mib)
		}
	}
}

// converting is a machine whose steps of a conversion are deferred commands.
type converting struct{ resident }

func (*converting) RoomFor([]byte) (int64, bool, bool) { return 0, true, true }
func (*converting) IsWorking() bool                    { return true }

func TestConversionWaitsForTheNextRoundAfterHalfOfItsShare(t *testing.T) {
	m := &converting{resident{size: 10 * mib, effect: keeps}}
	n := newMemoryNode(t, m, 20*mib) // the share is 420 MiB
	for _, c := range []struct {
		size   int64
		rounds int
		isBusy bool
	}{{220 * mib, 0, false}, {221 * mib, 0, true}, {221 * mib, 1, false}} {
		m.size = c.size
		n.pass(c.rounds)
		_, f := n.AdmitBounded(Command{Group: 2, Machine: of(m), Data: []byte{1}, Bytes: 1, IsFire: true})
		if isBusy := f != nil && f.Code == engine.CodeBusy; isBusy != c.isBusy {
			t.Errorf("%+v: got %v", c, f)
		}
		// A refused answer would make the leader send its outside call again.
		c := Command{Group: 2, Machine: of(m), Data: []byte{1}, Bytes: 1}
		if _, f := n.AdmitBounded(c); f != nil {
			t.Errorf("%+v: got %v for an answer", c, f)
		}
	}
}
