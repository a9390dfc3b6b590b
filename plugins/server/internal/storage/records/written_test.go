package records

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/bbolt"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/pebble"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// lacks has the operations that fail on each kind of full disk. No space ever becomes free.
var lacks = map[string][]vfs.OpKind{
	"bytes":         {vfs.OpWrite, vfs.OpPreallocate},
	"inodes":        {vfs.OpCreate},
	"copy-on-write": {vfs.OpCreate, vfs.OpWrite, vfs.OpPreallocate, vfs.OpRename, vfs.OpSync},
}

// fullNode is a store, and its records on a disk that can fill up. The store has room, as a log has
// within its files.
type fullNode struct {
	t       *testing.T
	disk    *vfs.Memory
	failing []vfs.OpKind
	before  func() // called before each operation; may be nil
	records *Records
	store   core.Store
}

// newFullNode returns a node that has recorded three entries of term 1 in the groups 7 and 8. The
// default group has as many, of which one is committed.
func newFullNode(t *testing.T, store core.Store) *fullNode {
	n := &fullNode{t: t, disk: vfs.NewMemory(1), store: store}
	n.check(errors.Join(n.disk.MkdirAll("d/wal"), claimed(t, n.disk),
		vfs.WriteFile(n.disk, "d/wal/log", nil)))
	n.check(n.start(n.disk))
	for _, g := range []core.GroupID{core.DefaultGroup, 7, 8} {
		n.write(installed(g, 0, 0), appended(g, 1, 1, 3))
	}
	n.check(n.note())
	return n
}

func (n *fullNode) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// start starts the node on a disk that has room.
func (n *fullNode) start(disk *vfs.Memory) (err error) {
	n.disk, n.failing = disk, nil
	n.records, err = Open(configForTest(vfs.NewFaulty(disk, func(op vfs.Op) error {
		if n.before != nil {
			n.before()
		}
		if slices.Contains(n.failing, op.Kind) {
			return syscall.ENOSPC
		}
		return nil
	})))
	if err != nil {
		return err
	}
	return n.records.begin(n.store, time.Now())
}

func (n *fullNode) write(batch ...core.Update) {
	n.t.Helper()
	n.check(n.records.Wrap(n.store).Write(batch))
}

// note does what a node does each second.
func (n *fullNode) note() error {
	return n.records.NoteApplied(n.store, core.GroupStatus{FirstIndex: 1, AppliedIndex: 1})
}

// checkStarts checks that the node would start after a kill, and after a power cut, at this moment.
func (n *fullNode) checkStarts() {
	n.t.Helper()
	for _, disk := range []*vfs.Memory{
		n.disk.Fork(1).Kill(), n.disk.Fork(1).CrashWith(vfs.Cut{}),
		n.disk.Fork(1).CrashWith(vfs.Cut{Keep: 0.5, Names: 0.5}),
	} {
		n.check((&fullNode{store: n.store}).start(disk))
	}
}

// checkRefuses checks that the node would not start after a kill, if its store lost what a batch
// removes.
func (n *fullNode) checkRefuses(want string, loss ...core.Update) {
	n.t.Helper()
	n.check(n.store.Write(loss))
	err := (&fullNode{store: n.store}).start(n.disk.Fork(1).Kill())
	if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), want) {
		n.t.Errorf("got %v, want %s", err, want)
	}
}

func installed(g core.GroupID, term core.Term, index core.Index) core.Update {
	return core.Update{Group: g, Hard: core.HardState{Term: term, Commit: index},
		Install: &core.SnapshotMeta{
			Position:   core.Position{Term: term, Index: index},
			Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter, Addr: "h:1"}}},
		}}
}

func appended(g core.GroupID, term core.Term, first, last core.Index) core.Update {
	u := core.Update{Group: g, Hard: core.HardState{Term: term, Commit: 1}}
	for i := first; i <= last; i++ {
		at := core.Position{Term: term, Index: i}
		u.Entries = append(u.Entries, core.Entry{Position: at, Kind: core.EntryNoop, Time: 1})
	}
	return u
}

func deleted(g core.GroupID) core.Update { return core.Update{Group: g, Remove: true} }

// TestCrashOnAFullDiskIsNoLoss changes a log in each way that takes entries from it. It crashes the
// node after that, and at each operation while the records catch up.
func TestCrashOnAFullDiskIsNoLoss(t *testing.T) {
	stores := map[string]func(t *testing.T) core.Store{
		"wal": func(*testing.T) core.Store {
			return must(wal.Open(vfs.NewMemory(1), "wal", wal.Config{SegmentBytes: 64 << 10}))
		},
		"bbolt":  func(t *testing.T) core.Store { return must(bbolt.Open(t.TempDir(), bbolt.Config{})) },
		"pebble": func(t *testing.T) core.Store { return openPebble(t.TempDir()) },
	}
	changes := map[string][]core.Update{
		"deleted":           {deleted(7)},
		"all deleted":       {deleted(8), deleted(7)},
		"created again":     {deleted(7), installed(7, 0, 0), appended(7, 1, 1, 1)},
		"snapshot":          {installed(7, 2, 2)},
		"default snapshot":  {installed(core.DefaultGroup, 2, 2)},
		"truncated":         {appended(7, 2, 2, 2)},
		"default truncated": {appended(core.DefaultGroup, 2, 2, 2)},
	}
	for store, open := range stores {
		for lack, failing := range lacks {
			for change, updates := range changes {
				t.Run(fmt.Sprint(store, "/", lack, "/", change), func(t *testing.T) {
					n := newFullNode(t, open(t))
					defer n.store.Close()
					n.failing, n.before = failing, n.checkStarts
					for _, u := range updates {
						n.write(u)
						n.checkStarts()
					}
					n.failing = nil
					n.check(n.records.Hear(2, nodedir.PeerRun{Disk: 1, Run: 1}))
					n.check(n.records.extend(nodedir.Reach{Term: 1, Index: 1}))
					n.checkStarts()
				})
			}
		}
	}
}

func openPebble(dir string) core.Store { return must(pebble.Open(vfs.OS(), dir, pebble.Config{})) }

func TestLossIsDetectedAfterADeletionOnAFullDisk(t *testing.T) {
	for name, then := range map[string]func(n *fullNode){
		"still full": func(*fullNode) {},
		"with room":  func(n *fullNode) { n.failing = nil; n.check(n.note()) },
		"restarted":  func(n *fullNode) { n.check(n.start(n.disk.Kill())) },
		"without room for a mark": func(n *fullNode) {
			n.failing = nil
			n.before = func() { // the last inode goes to the record
				if _, err := n.disk.Size("d/" + nodedir.RunsName + ".tmp"); err == nil {
					n.failing = lacks["inodes"]
				}
			}
			n.check(n.note())
			n.failing, n.before = nil, nil
			n.check(n.note())
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newFullNode(t, memory.New())
			n.failing = lacks["bytes"]
			n.write(deleted(8))
			then(n)
			n.checkStarts()
			n.checkRefuses("group 7 ends at t1/i2", installed(7, 0, 0), appended(7, 1, 1, 2))
			n.checkRefuses("group 7 is gone", deleted(7))
		})
	}
}

// TestRecordThatFailedToSyncIsNoLoss has a disk that is found full only when a directory is synced.
// The new record may then be in place or not.
func TestRecordThatFailedToSyncIsNoLoss(t *testing.T) {
	n := newFullNode(t, memory.New())
	n.write(installed(9, 0, 0), appended(9, 1, 1, 3))
	n.failing = []vfs.OpKind{vfs.OpSyncDir}
	if err := n.note(); !vfs.IsFull(err) {
		t.Fatalf("got %v, want a full disk", err)
	}
	if err := n.records.Wrap(n.store).Write([]core.Update{deleted(9)}); !errors.Is(err, core.ErrFull) {
		t.Errorf("got %v, want the deletion to wait for a sync", err)
	}
	n.failing = lacks["inodes"]
	n.write(deleted(9))
	n.checkStarts()
}

// TestSnapshotIsAppliedBeforeItIsInstalled has a leader's snapshot at an index at which the log has
// another entry. The machine has restored it while the store waits for room.
func TestSnapshotIsAppliedBeforeItIsInstalled(t *testing.T) {
	n := newFullNode(t, memory.New())
	n.check(n.records.NoteApplied(n.store, core.GroupStatus{FirstIndex: 3, AppliedIndex: 2}))
	n.checkStarts()
	n.failing = lacks["bytes"]
	n.write(installed(core.DefaultGroup, 2, 2))
	n.checkStarts()

	n.failing = nil
	n.check(n.records.NoteApplied(n.store, core.GroupStatus{FirstIndex: 3, AppliedIndex: 2}))
	n.checkRefuses("t2/i2 was acknowledged", installed(core.DefaultGroup, 1, 1))
}
