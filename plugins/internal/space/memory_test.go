package space

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// memoryLimit is that of all nodes in these tests. A machine of 300 MiB may grow until 362.5 MiB
// are in use, and an empty one until 400 MiB.
const memoryLimit = 600 * mib

// resident is a machine that reports its memory, and whose commands all have one effect.
type resident struct {
	core.StateMachine
	size, idle, past, perEntry int64
	effect                     effect
	isWatched                  bool

	overstated int64 // what Size counts beyond the memory
}

func (m *resident) Size() (bytes, limit int64) { return m.size + m.overstated, 0 }
func (m *resident) EventBytes() int64          { return 0 }
func (m *resident) WatchGrowth(on bool)        { m.isWatched = on }
func (m *resident) ExpectedGrowth([]byte) int  { return int(m.effect) }

func (m *resident) MemoryUse() (held, idle, past, perEntry int64) {
	return m.size + m.idle + m.past, m.idle, m.past, m.perEntry
}

// memoryNode is a fakeNode with a memory limit, and a disk of unknown size.
type memoryNode struct {
	*fakeNode
	machine   core.StateMachine
	other     int64 // in use beside the machine
	unapplied core.Index
	applied   core.Index
	snapshot  core.Index
	reclaims  int
}

type unknownDisk struct{ *fakeDisk }

func (unknownDisk) Space(string) (free, size uint64) { return 0, 0 }

func newMemoryNode(t *testing.T, m core.StateMachine, other int64) *memoryNode {
	n := &memoryNode{fakeNode: newFakeNode(t), machine: m, other: other}
	n.config.Disk.fs, n.node = unknownDisk{n.disk}, n
	n.config.Memory = Memory{
		Gauge:   FixedGauge(func() (limit, used int64) { return memoryLimit, n.other }),
		Machine: func(core.GroupID) *session.Contract { return of(n.machine) },
		Reclaim: func(core.GroupID) { n.reclaims++ },
	}
	n.pass(1)
	return n
}

func (n *memoryNode) DiskUses() []engine.DiskUse {
	uses := n.fakeNode.DiskUses()
	uses[0].Applied, uses[0].Last = n.applied, n.applied+n.unapplied
	uses[0].SnapshotIndex = n.snapshot
	return uses
}

func (n *memoryNode) pass(rounds int) {
	for range rounds {
		n.round++
		n.step()
	}
}

// hears begins a round after the report of a node.
func (n *memoryNode) hears(from core.NodeID, r memoryRoom) {
	disk := room{node: from, free: maxReported}
	n.Inbox(n).Deliver([]core.Message{r.addTo(disk.report(1))})
	n.pass(1)
}

// code returns that of the refusal of a command, or ok.
func (n *memoryNode) code(bytes int) string {
	if f := n.refusal(bytes); f != nil {
		return f.Code
	}
	return "ok"
}

func (n *memoryNode) refusal(bytes int) *core.Failure {
	return n.Admit(Command{
		Group: 2, Name: "m", Machine: of(n.machine), Data: make([]byte, bytes), Bytes: bytes,
	})
}

// burst returns how many commands of this length are admitted in a row.
func (n *memoryNode) burst(bytes int) (admitted int) {
	for admitted < 1000 && n.Admit(Command{Group: 2, Machine: of(n.machine), Data: []byte{1},
		Bytes: bytes}) == nil {
		admitted++
	}
	return admitted
}

func TestWhatMemoryRefuses(t *testing.T) {
	const full, busy = core.CodeMemoryFull, engine.CodeBusy
	for _, c := range []struct {
		name    string
		machine resident
		other   int64
		want    string
	}{
		{"room", resident{size: 300 * mib, effect: grows}, 60 * mib, "ok"},
		{"a large machine", resident{size: 300 * mib, effect: grows}, 70 * mib, full},
		{"a smaller one", resident{size: 100 * mib, effect: grows}, 270 * mib, "ok"},
		{"a small one, at last", resident{size: mib, effect: grows}, 400 * mib, full},
		{"no growth", resident{size: 300 * mib, effect: keeps}, 110 * mib, "ok"},
		{"no growth, at last", resident{size: 300 * mib, effect: keeps}, 130 * mib, full},
		{"a deletion", resident{size: 300 * mib, effect: shrinks}, 290 * mib, "ok"},
		{"old versions", resident{size: 300 * mib, past: 70 * mib, effect: grows}, 0, busy},
		{"deleted rows", resident{size: 300 * mib, idle: 90 * mib, effect: grows}, 0, "ok"},
		{"too many of them", resident{size: 300 * mib, idle: 110 * mib, effect: grows}, 0, full},
	} {
		n := newMemoryNode(t, &c.machine, c.other)
		if got := n.code(1000); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
		s := core.GroupStatus{Group: 2}
		n.AddStatus(&s)
		if c.machine.effect == grows && (s.FullNode == 1 && s.LacksMemory) != (c.want == full) {
			t.Errorf("%s: got the full node %d", c.name, s.FullNode)
		}
	}
}

func TestMemoryOfEveryMemberCountsUntilItsReportExpires(t *testing.T) {
	full := memoryRoom{100 * mib, 70 * mib, 70 * mib, 1}
	n := newMemoryNode(t, &resident{size: 60 * mib, effect: grows}, 0)
	n.hears(3, full)
	f := n.refusal(1000)
	for _, want := range []string{"machine m ", "node 3 uses", "Delete keys", "machine drop m"} {
		if f == nil || !strings.Contains(f.Message, want) {
			t.Fatalf("got %v, want %q", f, want)
		}
	}
	if !n.machine.(*resident).isWatched {
		t.Error("the machine does not observe its functions")
	}
	n.pass(reportRounds)
	if got := n.code(1000); got != "ok" || n.machine.(*resident).isWatched {
		t.Errorf("got %s after the report has expired", got)
	}
}

func TestBurstsDoNotOutrunTheMemory(t *testing.T) {
	m := &resident{size: 300 * mib, effect: grows}
	n := newMemoryNode(t, m, 0)
	if got := n.burst(mib); got != 49 || n.code(mib) != engine.CodeBusy {
		t.Errorf("got %d MiB, want 4/5 of the 62.5 MiB of room, and then busy", got)
	}
	m.perEntry = mib
	n.pass(2)
	if got := n.burst(10); got != 50 {
		t.Errorf("got %d short commands that add 1 MiB each, want 50", got)
	}
	n.applied, n.unapplied = 1, 60
	n.pass(2)
	if got := n.burst(10); got != 2 {
		t.Errorf("got %d beside 60 that are not applied yet, want 2", got)
	}
	n.pass(reportRounds)
	n.hears(2, memoryRoom{memoryLimit, 300 * mib, 300 * mib, 5})
	if got := n.burst(10); got != 10 {
		t.Errorf("got %d for a node with 5 leaders, want 10", got)
	}
}

func TestRefusalLastsUntilTheMachineShrinks(t *testing.T) {
	m := &resident{size: 300 * mib, effect: grows}
	n := newMemoryNode(t, m, 63*mib)
	n.code(1000)
	n.other -= 5 * mib
	n.pass(1)
	if got := n.code(1000); got != core.CodeMemoryFull {
		t.Errorf("got %s after a buffer was freed", got)
	}
	m.size -= mib
	n.pass(1)
	if got := n.code(1000); got != "ok" {
		t.Errorf("got %s after a deletion", got)
	}
}

func TestCommandsThatMayFreeMemoryAreAdmittedSlowly(t *testing.T) {
	n := newMemoryNode(t, &resident{size: 300 * mib, effect: shrinks}, 70*mib)
	if got := n.burst(mib); got != 7 {
		t.Errorf("got %d MiB, want 4/5 of a 64th of the limit", got)
	}
}

func TestMachineInGoLeavesRoomForItsCopies(t *testing.T) {
	n := newMemoryNode(t, struct{ core.StateMachine }{}, 130*mib)
	if got := n.code(1000); got != "ok" {
		t.Errorf("got %s for an empty machine", got)
	}
	n.bytes = 50 * mib
	n.pass(1)
	if got := n.code(1000); got != core.CodeMemoryFull || n.MemoryStatus().UsedBytes != 390*mib {
		t.Errorf("got %s, and %+v", got, n.MemoryStatus())
	}
	if got := n.code(maxUnknownBytes); got != "ok" {
		t.Errorf("got %s for what may be a deletion", got)
	}
}

func TestShorterCommandsPassWhereAnUnknownMachineRefusesWrites(t *testing.T) {
	n := newMemoryNode(t, struct{ core.StateMachine }{}, 130*mib)
	n.bytes = 50 * mib
	for _, write := range []int{maxUnknownBytes, 100, 30} {
		for n.pass(2); n.code(write) == "ok"; n.pass(2) {
			n.other += mib / 4
		}
		if got := n.code(write / 2); got != "ok" || n.MemoryStatus().UsedBytes > memoryLimit*85/100 {
			t.Errorf("beside writes of %d bytes: got %s, and %+v", write, got, n.MemoryStatus())
		}
	}
}

func TestNodeThatIsShortOfMemoryReclaimsAndReports(t *testing.T) {
	m := &resident{size: 200 * mib}
	n := newMemoryNode(t, m, 0)
	if n.reclaims != 0 {
		t.Error("snapshots are hurried although a second copy fits")
	}
	m.size, m.past, n.messages = 0, 300*mib, nil
	n.pass(1)
	if n.reclaims != 1 || len(n.messages) != 2 {
		t.Fatalf("got %d reclaims and %d reports, want 1 and 2", n.reclaims, len(n.messages))
	}
	disk, _ := decodeReport(&n.messages[0]) // as a node of version 1 does
	if !(demand{grows, 1 << 40, mib}).fits(&disk) {
		t.Errorf("a disk of unknown size refuses growth: %+v", disk)
	}
}

func TestSnapshotThatWouldEndTheNodeIsDeclined(t *testing.T) {
	n := newMemoryNode(t, &resident{size: 300 * mib}, 50*mib)
	for size, want := range map[int64]bool{480 * mib: true, 500 * mib: false} {
		n.messages = nil
		n.Inbox(n).Deliver([]core.Message{
			{Kind: core.MsgSnapshotChunk, Group: 2, Term: 1, Snapshot: &core.SnapshotMeta{Size: size}},
		})
		if (len(n.messages) == 1) != want {
			t.Errorf("%d bytes: got %v", size, n.messages)
		}
	}
	n.other = 160 * mib
	before := n.CheckMemory()
	n.pass(1)
	if before != nil || n.CheckMemory() == nil {
		t.Errorf("got %v, and then %v", before, n.CheckMemory())
	}
}

func TestGaugeTellsLastingMemoryFromGarbageAndRequests(t *testing.T) {
	clients := int64(0)
	g := &processGauge{clients: func() int64 { return clients }, heldBefore: 100}
	expect := func(h heap, held int64, want reading) {
		t.Helper()
		if got := g.divide(h, held); got != want {
			t.Errorf("%+v: got %+v, want %+v", h, got, want)
		}
	}
	expect(heap{1, 120, 150, 5}, 100, reading{lasting: 25, current: 25, most: 55})
	expect(heap{1, 120, 200, 5}, 140, reading{lasting: 25, current: 25, most: 65})
	clients = 30
	for i := range int64(lastingCollections - 1) {
		expect(heap{2 + i, 220, 230, 5}, 140, reading{lasting: 25, current: 85, most: 95})
	}
	expect(heap{9, 220, 230, 5}, 140, reading{lasting: 55, current: 85, most: 95})
	if h := readHeap(); h.objects <= 0 || h.overhead <= 0 {
		t.Errorf("got %+v", h)
	}
}

const goldenMemory = "0500000000000000" + "0600000000000000" + "0700000000000000" +
	"0800000000000000"

func TestReportOfMemoryExtendsThatOfTheDisk(t *testing.T) {
	disk, want := room{7, 1, 2, 3, 4, true, true, false}, memoryRoom{5, 6, 7, 8}
	m := want.addTo(disk.report(8))
	got, _ := decodeReport(&m)
	if hex.EncodeToString(m.Data) != "02"+goldenReport[2:]+goldenMemory || got != disk ||
		decodeMemory(m.Data) != want || decodeMemory(disk.report(8).Data) != (memoryRoom{}) {
		t.Errorf("got %x", m.Data)
	}
}

func FuzzReportOfMemory(f *testing.F) {
	f.Add(slices.Repeat([]byte{255}, memoryReportBytes))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := decodeMemory(data)
		if min(r.used, r.peak, r.ceiling(keeps, 0), r.leaders*maxMemory) < 0 {
			t.Errorf("got %+v", r)
		}
	})
}

// TestBoundsCountTheSizeAndCeilingsTheMemory, which is a fraction of it for rows with indexes.
func TestBoundsCountTheSizeAndCeilingsTheMemory(t *testing.T) {
	m := &resident{size: memoryLimit / 2, overstated: 2 * memoryLimit, effect: grows}
	v := newMemoryNode(t, m, 0).memory.view.Load()
	c := &Command{Group: 2, Machine: of(nil)}
	if f := v.lacks(c, 1000); f != nil {
		t.Errorf("got %v with half of the memory in use", f)
	}
	if size, _ := m.Size(); v.burstBound(c).Bytes <= size {
		t.Errorf("got the bound %+v, want one above the size %d", v.burstBound(c), size)
	}
}
