package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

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

// TestSnapshotOfAnEmptiedMachineFitsWhereDeletionsDo, because only it frees their space.
func TestSnapshotOfAnEmptiedMachineFitsWhereDeletionsDo(t *testing.T) {
	n := newFakeNode(t)
	n.config.Disk.Release()
	n.next(300 << 10)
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

func TestPartOfASnapshotCountsAsRoomForItsRepetition(t *testing.T) {
	s := newFakeNode(t).config.Snapshots
	w, err := s.Create(2, core.Position{Term: 1, Index: 9})
	if err == nil {
		_, err = w.Write(make([]byte, mib))
	}
	if err == nil {
		err = s.Retain(2, core.Position{Term: 1, Index: 1})
	}
	if got := s.passing(); got != mib || err != nil {
		t.Fatalf("got %d bytes, %v", got, err)
	}
	w.Abort()
	if got := s.passing(); got != 0 {
		t.Errorf("got %d bytes after its end", got)
	}
}
