package space

import (
	"log/slog"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

const mib = 1 << 20

// stoppedClock is a clock that stands still.
type stoppedClock struct{}

func (stoppedClock) Now() core.Instant { return 1 }
func (stoppedClock) Wall() int64       { return 1 }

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

// fakeNode is the only node of a cluster, and has the group 2.
type fakeNode struct {
	*Keeper
	disk  *fakeDisk
	bytes int64 // of the snapshot
}

func newFakeNode(t testing.TB) *fakeNode {
	n := &fakeNode{disk: &fakeDisk{FS: vfs.OS(), dir: t.TempDir()}}
	log := slog.New(slog.DiscardHandler)
	d := OpenDisk(n.disk, n.disk.dir, 0, log)
	n.Keeper = New(Config{
		Node: 1, Log: log, Clock: stoppedClock{}, Disk: d,
		Snapshots: d.Guard(memory.New(), stoppedClock{}),
		Address:   func(core.NodeID) (core.Addr, bool) { return "", false },
		Machine:   func(core.GroupID) *session.Contract { return session.ContractOf(nil) },
		Reusable:  func() int64 { return 0 },
		LimitKept: func(_, _ int64) {},
		Memory:    Memory{Gauge: FixedGauge(func() (limit, used int64) { return 0, 0 })},
	})
	n.Start(n, nil)
	for range 5 { // so that the group is no longer new
		n.Round()
	}
	return n
}

func (n *fakeNode) DiskUses() []engine.DiskUse {
	members := []core.Member{{ID: 1, Role: core.Voter}}
	return []engine.DiskUse{{Group: 2, SnapshotBytes: n.bytes, Leader: 1, Members: members}}
}

func (*fakeNode) Relieve([]engine.Relief)               {}
func (*fakeNode) StatusOf(core.GroupID) core.NodeStatus { return core.NodeStatus{} }

// next begins a round with this much free space.
func (n *fakeNode) next(free int64) {
	n.disk.other = 64*mib - free
	n.Round()
}

// admit returns the refusal of a command of this length, or nil.
func (n *fakeNode) admit(bytes int) *core.Failure {
	c := Command{Group: 2, Machine: session.ContractOf(nil), Data: make([]byte, bytes), Bytes: bytes}
	return n.Judge(c, new(engine.Proposal), core.EntryCommand).Refusal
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

// TestDiskThatCannotBeMeasuredIsNotFull, as when the data directory was moved away.
func TestDiskThatCannotBeMeasuredIsNotFull(t *testing.T) {
	d := newFakeNode(t).config.Disk
	d.SetStoreReserve(mib)
	if err := d.tend(capacity.Disk{}); err != nil {
		t.Fatal(err)
	}
	if _, err := d.fs.Size(d.path(ballastName)); err != nil {
		t.Errorf("the ballast was removed: %v", err)
	}
}

// fakeRetained is an empty retained log that remembers its limit.
type fakeRetained struct{ limit int64 }

func (*fakeRetained) Bytes() int64        { return 0 }
func (r *fakeRetained) Limit(bytes int64) { r.limit = bytes }

func TestRetainedLogLeavesRoomForTheLargestMachine(t *testing.T) {
	n, retained := newFakeNode(t), new(fakeRetained)
	n.config.Disk.SetRetained(retained)
	n.bytes = 10 * mib
	n.next(60 * mib)
	n.next(60 * mib)
	// The ballast, two reserves, two snapshots, and an eighth of the disk.
	if want := int64(60-2-16-20-8) * mib; retained.limit != want {
		t.Errorf("got %d bytes, want %d", retained.limit, want)
	}
}
