package node

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// snapshotFiles returns the names in the directory of snapshots.
func (h *host) snapshotFiles() []string {
	names, err := h.disk.List("snapshots")
	if err != nil {
		h.w.t.Fatal(err)
	}
	return names
}

// stalledTransfer returns a world in which a follower has received part of the leader's snapshot,
// and gets no more until tamper is reset.
func stalledTransfer(t *testing.T) (w *world, c *client, late *host) {
	w = newWorld(t, 8, 3)
	c, late = newClient(w), w.follower()
	late.power()
	w.work(c, 100, tick/4)
	w.sleep(second)
	w.tamper = func(m core.Message) []core.Message {
		if m.Kind == core.MsgSnapshotChunk && m.Offset > 0 {
			return nil
		}
		return []core.Message{m}
	}
	late.start()
	w.run(second, "part of a snapshot", func() bool { return len(late.snapshotFiles()) == 1 })
	return w, c, late
}

func TestSnapshotThatWasSentIsRemovedOnceItIsFree(t *testing.T) {
	w, c, late := stalledTransfer(t)
	leader := w.leader()
	before := leader.status().SnapshotIndex
	w.workUntil(c, 2000, func() bool { return leader.status().SnapshotIndex > before })
	w.sleep(second)
	if got := leader.snapshotFiles(); len(got) != 2 {
		t.Fatalf("got %v during the transfer, want two", got)
	}
	w.tamper = nil
	w.run(minute, "installation", func() bool { return late.status().SnapshotIndex > 0 })
	w.sleep(second / 2)
	if got := leader.snapshotFiles(); len(got) != 1 {
		t.Errorf("got %v after the transfer, want one", got)
	}
}

func TestOldSnapshotIsNotKeptForAFollowerThatTakesNothing(t *testing.T) {
	w := newWorld(t, 8, 3)
	c, late, leader := newClient(w), w.follower(), w.leader()
	late.power()
	w.work(c, 100, tick/4)
	w.tamper = func(m core.Message) []core.Message {
		if m.Kind == core.MsgSnapshotChunk {
			return nil
		}
		return []core.Message{m}
	}
	late.start()
	w.run(second, "transfer", func() bool { return len(leader.handler.sending) > 0 })
	before := leader.status().SnapshotIndex
	w.workUntil(c, 2000, func() bool { return leader.status().SnapshotIndex > before })
	w.sleep(second)
	if got := leader.snapshotFiles(); len(got) != 1 {
		t.Errorf("got %v, want only the newest", got)
	}
	w.tamper = nil
	w.converge(c)
}

// The first acknowledgement of each transfer arrives after the leader has taken another snapshot.
func TestSlowFollowerGetsASnapshotWhileTheLeaderTakesNewOnes(t *testing.T) {
	w := newWorld(t, 8, 3)
	c, late, leader := newClient(w), w.follower(), w.leader()
	late.power()
	w.work(c, 100, tick/4)
	w.tamper = func(m core.Message) []core.Message {
		if m.Kind == core.MsgSnapshotChunk {
			w.at(3*resendAfter, func() { w.arrive(m) })
			return nil
		}
		return []core.Message{m}
	}
	late.start()
	for end := w.now + minute/2; late.status().SnapshotIndex == 0; w.work(c, 10, tick) {
		if w.now > end {
			t.Fatalf("no snapshot has arrived; the leader's is at %d", leader.status().SnapshotIndex)
		}
	}
}

func TestPartOfASnapshotIsKeptForAWhile(t *testing.T) {
	w, _, late := stalledTransfer(t)
	w.cut[[2]core.NodeID{w.leader().id, late.id}] = true
	w.sleep(resumeWithin / 2)
	if got := late.snapshotFiles(); len(got) != 1 || !strings.HasSuffix(got[0], ".tmp") {
		t.Fatalf("got %v, want the part from which the transfer can resume", got)
	}
	w.sleep(resumeWithin)
	if got := late.snapshotFiles(); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestStartRemovesSnapshotsThatAreNotRecorded(t *testing.T) {
	w := newWorld(t, 1, 1)
	h := w.hosts[0]
	w.work(newClient(w), 60, tick/4)
	w.sleep(second)
	want := h.snapshotFiles()
	for _, i := range []core.Index{1, 1000} {
		out, err := h.handler.config.Snapshots.Create(1, core.Position{Term: 1, Index: i})
		if err == nil {
			_, _, err = out.Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	h.power()
	h.start()
	if got := h.snapshotFiles(); len(got) != 1 || got[0] != want[0] {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSnapshotWithoutAVerdictIsRemovedAndRepeated(t *testing.T) {
	w := newWorld(t, 2, 3)
	h := w.follower()
	w.tamper = func(m core.Message) []core.Message {
		if m.Kind == core.MsgVerdict {
			return nil
		}
		return []core.Message{m}
	}
	w.work(newClient(w), 60, tick/4)
	w.run(minute, "snapshot", func() bool { return len(h.snapshotFiles()) > 0 })
	w.run(minute, "removal", func() bool { return len(h.snapshotFiles()) == 0 })
	w.tamper = nil
	w.run(minute, "repetition", func() bool { return h.status().SnapshotIndex > 0 })
}
