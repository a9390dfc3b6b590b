package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// overwrite submits a command of 14 kB that passes for a deletion, as one does whose function has
// hardly run.
func (n *fakeNode) overwrite() *core.Failure {
	const bytes = 14_000
	return n.Admit(Command{Group: 2, Machine: of(deleter{}), Data: make([]byte, bytes), Bytes: bytes})
}

func TestOverwritesLeaveTheRoomOfTheSnapshot(t *testing.T) {
	for _, full := range []int{0, 2} { // the index of the node
		n := newFakeNode(t)
		n.bytes = 20 * mib
		n.config.Machine = func(core.GroupID) *session.Contract { return of(&sized{bytes: 20 * mib}) }
		free := []int64{40 * mib, 40 * mib, 40 * mib}
		for range holdRounds {
			free[full] = 28*mib - n.log
			n.next(free...)
			for n.overwrite() == nil {
				n.log += 14_000
			}
		}
		if n.log < mib || n.log > 3*mib || !n.relief.Snapshot || !n.relief.Checkpoint {
			t.Errorf("node %d: got %d bytes of log, and %+v", full+1, n.log, n.relief)
		}
		n.log, free[full] = 0, 25*mib // its store keeps the space
		for range 2 {
			n.next(free...)
		}
		if f := n.overwrite(); f != nil {
			t.Errorf("node %d: got %v after the snapshot", full+1, f)
		}
	}
}

func TestDeletionsDoNotWaitForASnapshotThatDoesNotCome(t *testing.T) {
	n := newFakeNode(t)
	n.bytes, n.log = 19*mib, mib
	n.next(25 * mib)
	if f := n.overwrite(); f == nil || f.Code != engine.CodeBusy {
		t.Fatalf("got %v, want busy", f)
	}
	for range holdRounds + 20*mib/pauseBytes {
		n.next(25 * mib)
	}
	if f := n.overwrite(); f != nil {
		t.Errorf("got %v", f)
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
