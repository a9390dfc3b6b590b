package space

import (
	"encoding/hex"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const mib = 1 << 20

// testClock is the time of the test, which may be virtual.
type testClock struct{}

func (testClock) Now() core.Instant { return core.Instant(time.Now().UnixNano()) }
func (testClock) Wall() int64       { return time.Now().UnixNano() }

// fakeDisk is a disk of 64 MiB, whose reserve is 8 MiB and whose unit is 512 KiB.
type fakeDisk struct {
	vfs.FS
	dir   string
	other int64 // used by all but the ballast
}

func (d *fakeDisk) Space(string) (free, size uint64) {
	held, _ := d.Size(d.dir + "/" + ballastName)
	return uint64(max(64*mib-d.other-held, 0)), 64 * mib
}

// fakeNode is node 1, which leads group 2 with the voters 1, 2 and 3.
type fakeNode struct {
	*Keeper
	disk      *fakeDisk
	bytes     int64 // of the snapshot
	log       int64 // bytes after it
	keys      int64 // bytes of kept results
	maxKeys   int64 // their limit
	reusable  int64
	silent    core.NodeID
	joining   core.NodeID // is no voter yet
	leader    core.NodeID // zero: this node
	level     core.FeatureLevel
	hasFailed bool // its last snapshot
	relief    engine.Relief
	messages  []core.Message // sent or delivered
}

func newFakeNode(t *testing.T) *fakeNode {
	n := &fakeNode{disk: &fakeDisk{FS: vfs.OS(), dir: t.TempDir()}}
	log := slog.New(slog.DiscardHandler)
	d := OpenDisk(n.disk, n.disk.dir, 0, log)
	n.Keeper = New(Config{
		Node: 1, Log: log, Clock: testClock{}, Disk: d, Snapshots: d.Guard(memory.New(), testClock{}),
		Address:   func(id core.NodeID) (core.Addr, bool) { return "a", id <= 3 },
		Machine:   func(core.GroupID) *session.Contract { return of(nil) },
		Reusable:  func() int64 { return n.reusable },
		LimitKept: func(keys, _ int64) { n.maxKeys = keys },
		Memory: Memory{
			Gauge:   FixedGauge(func() (limit, used int64) { return 0, 0 }),
			Machine: func(core.GroupID) *session.Contract { return of(nil) },
		},
	})
	n.Start(n, n)
	n.round = youngRounds
	return n
}

func (n *fakeNode) DiskUses() []engine.DiskUse {
	members := []core.Member{{ID: 1, Role: core.Voter}, {ID: 2, Role: core.Voter},
		{ID: 3, Role: core.Voter}, {ID: 4, Role: core.Learner}}
	if n.joining != 0 {
		members[n.joining-1].Role = core.Learner | core.Joining
	}
	return []engine.DiskUse{
		{Group: 2, SnapshotBytes: n.bytes, LogBytes: n.log, Leader: max(n.leader, 1), Members: members,
			KeyBytes: n.keys, Level: n.level, HasFailed: n.hasFailed},
	}
}

func (n *fakeNode) Relieve(list []engine.Relief) { n.relief = list[0] }

func (n *fakeNode) StatusOf(core.GroupID) core.NodeStatus {
	return core.NodeStatus{Peers: []core.PeerStatus{{Node: n.silent, HeardMS: -1}}}
}

func (n *fakeNode) Send(_ core.Addr, m []core.Message) { n.Deliver(m) }
func (n *fakeNode) Close() error                       { return nil }
func (n *fakeNode) Unreachable(core.Addr)              {}

func (n *fakeNode) Deliver(m []core.Message) int {
	n.messages = append(n.messages, m...)
	return len(m)
}

// next begins a round in which the nodes from 1 on have this much free space.
func (n *fakeNode) next(free ...int64) {
	n.disk.other = 64*mib - free[0]
	for i, bytes := range free[1:] {
		r := room{core.NodeID(i + 2), bytes, 64 * mib, 8 * mib, n.bytes, true, false, false}
		n.Inbox(n).Deliver([]core.Message{r.report(1)})
	}
	n.round++
	n.step()
}

func (n *fakeNode) admit(bytes int) *core.Failure {
	return n.Admit(Command{
		Group: 2, Name: "m", Machine: of(nil), Data: make([]byte, bytes), Bytes: bytes,
	})
}

func TestWhichDiskRefusesAMachine(t *testing.T) {
	for _, c := range []struct {
		name   string
		size   int64
		free   []int64 // in MiB
		silent core.NodeID
		want   string // in the refusal
		barred bool
	}{
		{"room for a snapshot and the reserve", 20 * mib, []int64{29, 29, 29}, 0, "", false},
		{"own disk", 20 * mib, []int64{27, 40, 40}, 0, "node 1", false},
		{"one follower", 20 * mib, []int64{40, 40, 27}, 0, "node 3", false},
		{"a small machine in the reserve", 1000, []int64{3, 3, 3}, 0, "", false},
		{"one follower filled from outside", 2 * mib, []int64{40, 1, 40}, 0, "", false},
		{"the same, and another is down", 2 * mib, []int64{40, 1, 40}, 3, "node 2", false},
		{"a majority filled from outside", 1000, []int64{40, 1, 1}, 0, "node 3", false},
		{"own disk filled from outside", 2 * mib, []int64{2, 40, 40}, 0, "node 1", true},
		{"all filled from outside", 2 * mib, []int64{2, 2, 2}, 0, "node 1", false},
		{"no member", 20 * mib, []int64{40, 40, 40, 1}, 0, "", false},
	} {
		n := newFakeNode(t)
		n.bytes, n.silent = c.size, c.silent
		for i := range c.free {
			c.free[i] *= mib
		}
		n.next(c.free...)
		f := n.admit(1000)
		if (f == nil) != (c.want == "") || f != nil && (f.Code != core.CodeDiskFull ||
			!strings.Contains(f.Message, "machine m ") || !strings.Contains(f.Message, "of "+c.want)) {
			t.Errorf("%s: got %v, want %q", c.name, f, c.want)
		}
		s := core.GroupStatus{Group: 2}
		n.AddStatus(&s)
		if n.relief.Bar != c.barred || (s.FullNode == 0) != (f == nil) {
			t.Errorf("%s: got %+v, and full node %d", c.name, n.relief, s.FullNode)
		}
	}
}

func TestCommandsBetweenTwoMeasurementsCount(t *testing.T) {
	n := newFakeNode(t)
	n.next(29 * mib)
	admitted := 0
	for ; n.admit(mib) == nil && admitted < 100; admitted++ {
	}
	if f := n.admit(mib); admitted != 10 || f.Code != engine.CodeBusy {
		t.Errorf("got %d MiB and then %v, want half of 21 MiB and then busy", admitted, f)
	}
	n.next(29 * mib)
	n.next(29 * mib)
	if f := n.admit(mib); f != nil {
		t.Errorf("got %v, although the commands took no space", f)
	}
}

func TestJoiningMemberLimitsGrowth(t *testing.T) {
	n := newFakeNode(t)
	n.joining = 3
	n.next(60*mib, 60*mib, 29*mib)
	admitted := 0
	for ; n.admit(mib) == nil && admitted < 100; admitted++ {
	}
	if admitted != 10 {
		t.Errorf("got %d MiB, want half of the 21 MiB that node 3 has beyond its reserve", admitted)
	}

	n = newFakeNode(t)
	n.joining, n.bytes = 3, 20*mib
	n.next(40*mib, 40*mib, 19*mib)
	if f := n.admit(1000); f != nil {
		t.Errorf("got %v because of a node that cannot hold the machine", f)
	}
}

func TestLeaderGivesWayAfterRefusingWhatOthersCanTake(t *testing.T) {
	for _, others := range []int64{3 * mib, 40 * mib} {
		n := newFakeNode(t)
		n.next(3*mib, others, others)
		if n.relief.Bar {
			t.Fatal("the node is barred before it has refused anything")
		}
		if f := n.admit(mib); f == nil || f.Code != core.CodeDiskFull {
			t.Fatalf("got %v, want a refusal", f)
		}
		n.next(3*mib, others, others)
		if n.relief.Bar != (others > 3*mib) {
			t.Errorf("the others have %d bytes: got %+v", others, n.relief)
		}
		n.next(40*mib, others, others)
		if n.relief.Bar {
			t.Error("the node is barred although it has room again")
		}
	}
}

func TestCommandsThatMayBeDeletionsAreAdmittedSlowly(t *testing.T) {
	n := newFakeNode(t)
	n.bytes = 20 * mib
	n.next(20 * mib)
	admitted := 0
	for ; n.admit(maxUnknownBytes) == nil && admitted < mib; admitted += maxUnknownBytes {
	}
	f := n.admit(maxUnknownBytes)
	if admitted < mib/4 || admitted > mib/2 || f.Code != engine.CodeBusy {
		t.Errorf("got %d bytes and then %v, want about a unit and then busy", admitted, f)
	}
}

func of(m core.StateMachine) *session.Contract { return session.ContractOf(m) }

// growing is embedded by fakes of session.Contract.Growing, which implement what a test calls.
type growing interface {
	core.StateMachine
	Size() (bytes, limit int64)
	EventBytes() int64
	WatchGrowth(on bool)
	ExpectedGrowth(command []byte) int
}

// deleter is a machine whose commands all shrink it.
type deleter struct {
	growing
}

func (deleter) ExpectedGrowth([]byte) int { return -1 }

func TestSmallDeletionsGoOnAndRefusalsAdviseWhatWorks(t *testing.T) {
	const kib = 1 << 10
	for _, c := range []struct {
		free    int64
		machine core.StateMachine
		bytes   int
		want    string // in the refusal
	}{
		{300 * kib, deleter{}, 100, ""},
		{300 * kib, nil, 0, ""}, // a session
		{300 * kib, deleter{}, 10 * kib, "executed. Free space"},
		{300 * kib, nil, 1000, "executed. Free space"},
		{100 * kib, deleter{}, 100, "even if it deletes"},
		{100 * kib, deleter{}, 100, "executed. Free space"},
		{5 * mib, nil, 1000, "executed. Delete keys"},
	} {
		n := newFakeNode(t)
		n.bytes = 4 * mib
		n.config.Disk.Release()
		n.next(c.free, c.free, c.free)
		data := make([]byte, c.bytes)
		f := n.Admit(Command{Group: 2, Name: "m", Machine: of(c.machine), Data: data, Bytes: c.bytes})
		if (f == nil) != (c.want == "") || f != nil && !strings.Contains(f.Message, c.want) {
			t.Errorf("%+v: got %v", c, f)
		}
		m := core.Message{Kind: core.MsgAppend, Group: 2, Term: 1,
			Entries: []core.Entry{{Kind: core.EntryCommand, Data: data}}}
		if f == nil && !n.fits(n.view.Load(), &m) {
			t.Errorf("%+v: a follower does not store it", c)
		}
	}
}

// sized is a machine whose state has this many bytes.
type sized struct {
	growing
	bytes int64
}

func (m *sized) Size() (bytes, limit int64) { return m.bytes, 0 }
func (m *sized) EventBytes() int64          { return 0 }
func (m *sized) WatchGrowth(bool)           {}

func TestSnapshotInTheMiddleOfDeletionsIsFollowedByAnother(t *testing.T) {
	n, m := newFakeNode(t), &sized{bytes: 20 * mib}
	n.config.Machine = func(core.GroupID) *session.Contract { return of(m) }
	n.bytes = 20 * mib
	n.next(40 * mib)
	n.bytes, n.log, m.bytes = 15*mib, 1000, 0
	n.next(40 * mib)
	if !n.relief.Snapshot {
		t.Error("a snapshot of deleted keys is kept")
	}
	n.next(40 * mib)
	if n.relief.Snapshot {
		t.Error("it is asked for again, although the next one may be as large")
	}
}

func TestReportOfANodeExpires(t *testing.T) {
	n := newFakeNode(t)
	n.bytes = 20 * mib
	n.next(40*mib, 20*mib)
	for range reportRounds {
		if n.admit(1000) == nil {
			t.Fatal("the report has expired early")
		}
		n.next(40 * mib)
	}
	if f := n.admit(1000); f != nil {
		t.Errorf("got %v", f)
	}
}

func TestFollowerStoresOnlyWhatFits(t *testing.T) {
	n := newFakeNode(t)
	n.next(2 * mib)
	n.messages = nil
	appendOf := func(g core.GroupID, kind core.EntryKind, round uint64) core.Message {
		return core.Message{Kind: core.MsgAppend, Group: g, Term: 1, Round: round,
			Entries: []core.Entry{{Kind: kind, Data: make([]byte, mib)}}}
	}
	chunkOf := func(size int64, round uint64) core.Message {
		return core.Message{Kind: core.MsgSnapshotChunk, Group: 2, Term: 1, Round: round,
			Snapshot: &core.SnapshotMeta{Size: size}}
	}
	taken := n.Inbox(n).Deliver([]core.Message{
		appendOf(2, core.EntryCommand, 1), appendOf(2, core.EntrySession, 2),
		appendOf(2, core.EntryNoop, 3), appendOf(core.DefaultGroup, core.EntryCommand, 4),
		chunkOf(1000, 5), chunkOf(mib, 6),
	})
	var got []uint64
	for _, m := range n.messages {
		got = append(got, m.Round)
		if m.Round == 0 && m.Entries != nil {
			t.Errorf("got the entries of %v", m.Kind)
		}
	}
	if want := []uint64{1, 0, 3, 4, 5}; taken != 6 || !slices.Equal(got, want) {
		t.Errorf("got %v of %d, want %v of 6", got, taken, want)
	}
}

func TestFollowerAllowsForSegmentsAndUnwrittenEntries(t *testing.T) {
	n := newFakeNode(t)
	m := core.Message{Kind: core.MsgAppend, Group: 2, Term: 1,
		Entries: []core.Entry{{Kind: core.EntryCommand, Data: make([]byte, mib)}}}
	for round, want := range []int{8, 4} { // in MiB
		n.next(16 * mib)
		stored := 0
		for ; n.fits(n.view.Load(), &m) && stored < 100; stored++ {
		}
		if stored != want {
			t.Errorf("round %d: got %d MiB of 16 that are free, want %d", round, stored, want)
		}
	}
}

func TestSnapshotLeavesRoomForTheLog(t *testing.T) {
	n := newFakeNode(t)
	n.next(20 * mib)
	s := n.config.Snapshots
	w, err := s.Create(2, core.Position{Term: 1, Index: 1})
	written := int64(0)
	for err == nil && written < 64*mib {
		if _, err = w.Write(make([]byte, mib)); err == nil {
			written, n.disk.other = written+mib, n.disk.other+mib
		}
	}
	w.Abort()
	if written != 16*mib || s.leastSize(2) != 17*mib || s.passing() != 0 {
		t.Errorf("got %d bytes, a size of %d, and %v", written, s.leastSize(2), err)
	}
	n.next(20 * mib)
	if n.admit(1000) == nil {
		t.Error("a machine whose snapshot does not fit may grow")
	}
}

func TestBallastIsUsedWhenNeededAndComesBack(t *testing.T) {
	n := newFakeNode(t)
	d := n.config.Disk
	isHeld := func() bool { size, _ := d.fs.Size(d.path(ballastName)); return size == 2*mib }
	n.next(2 * mib)
	if !isHeld() {
		t.Fatal("there is no ballast before a write has failed")
	}
	if again := OpenDisk(n.disk, n.disk.dir, 0, d.log); isHeld() || again.Release() {
		t.Fatal("a start on a full disk has left the ballast")
	}
	d.Release()
	n.next(9 * mib)
	if isHeld() {
		t.Error("the ballast has taken part of the reserve")
	}
	n.next(11 * mib)
	if !isHeld() {
		t.Error("the ballast has not come back")
	}
}

const goldenReport = "0103" + "0100000000000000" + "0200000000000000" + "0300000000000000" +
	"0400000000000000"

func TestReportHasItsFormat(t *testing.T) {
	want := room{7, 1, 2, 3, 4, true, true, false}
	m := want.report(8)
	if got, ok := decodeReport(&m); hex.EncodeToString(m.Data) != goldenReport || got != want || !ok {
		t.Errorf("got %x, %+v", m.Data, got)
	}
}

func FuzzReport(f *testing.F) {
	golden, _ := hex.DecodeString(goldenReport)
	f.Add(golden)
	f.Add(slices.Repeat([]byte{255}, reportBytes))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, _ := decodeReport(&core.Message{Kind: core.MsgReadIndexReply, Data: data})
		if min(r.free, r.size, r.used, r.needs(grows, r.used)) < 0 {
			t.Errorf("got %+v", r)
		}
	})
}

func TestFreePagesOfTheStoreAreRoomForEntries(t *testing.T) {
	n := newFakeNode(t)
	n.bytes = 20 * mib
	admits := func(e effect) bool {
		n.next(0)
		m := &guessed{growth: int(e)}
		return n.Admit(Command{Group: 2, Machine: of(m), Data: []byte{1}, Bytes: 100}) == nil
	}
	if admits(keeps) {
		t.Error("an overwrite is admitted without free pages")
	}
	n.reusable = 100 * mib
	if overwrite, write := admits(keeps), admits(grows); !overwrite || write {
		t.Errorf("got %t and %t, want room for an entry, but none for a snapshot", overwrite, write)
	}
}

// TestSnapshotOfAnEmptiedMachineFitsWhereDeletionsDo, because only it frees their space.
func TestSnapshotOfAnEmptiedMachineFitsWhereDeletionsDo(t *testing.T) {
	n := newFakeNode(t)
	n.config.Disk.Release()
	n.next(300<<10, 300<<10, 300<<10)
	for size, fits := range map[int]bool{2 << 10: true, 100 << 10: false} {
		w, err := n.config.Snapshots.Create(2, core.Position{Term: 1, Index: core.Index(size)})
		if err == nil {
			_, err = w.Write(make([]byte, size))
			w.Abort()
		}
		if (err == nil) != fits {
			t.Errorf("%d bytes: got %v", size, err)
		}
	}
}
