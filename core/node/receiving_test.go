package node

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestReceivedSnapshotMustMatchItsDescription changes the size or the checksum that the chunks of a
// snapshot declare.
func TestReceivedSnapshotMustMatchItsDescription(t *testing.T) {
	for name, change := range map[string]func(*core.SnapshotMeta){
		"checksum": func(m *core.SnapshotMeta) { m.Checksum++ },
		"size":     func(m *core.SnapshotMeta) { m.Size-- },
	} {
		w := newWorld(t, 6, 3)
		c := newClient(w)
		w.work(c, 40, tick/4)
		behind := w.follower()
		behind.power()
		w.work(c, 300, tick/4)
		ends := 0
		w.tamper = func(m core.Message) []core.Message {
			if m.Kind == core.MsgSnapshotChunk {
				if m.Offset+int64(len(m.Data)) == m.Snapshot.Size {
					ends++
				}
				m.Snapshot = new(*m.Snapshot)
				change(m.Snapshot)
			}
			return []core.Message{m}
		}
		behind.start()
		before := behind.status().LastIndex
		w.run(minute, "third attempt", func() bool { return ends >= 3 })
		if got := behind.status().LastIndex; got != before {
			t.Errorf("wrong %s: the log ends at %d, want %d", name, got, before)
		}
	}
}

func TestProgressOfASnapshotIsLoggedByTenths(t *testing.T) {
	const mib = 1 << 20
	for size, want := range map[int64]int{15 * mib: 0, 40 * mib: 2, 1000 * mib: 10} {
		w := newWorld(t, 1, 1)
		log := w.watch()
		r := &receiving{handler: w.hosts[0].handler, meta: &core.SnapshotMeta{Size: size}}
		for r.have = mib; r.have <= size; r.have += mib {
			r.logProgress(mib)
		}
		if got := log.count("catching up", fmt.Sprint(size)); got != want {
			t.Errorf("%d bytes: got %d lines, want %d", size, got, want)
		}
	}
}

// Two replicas may encode the same state differently, and the log records the checksum of one body.
func TestSnapshotOfTheLeaderDoesNotOverwriteOneAtTheSamePosition(t *testing.T) {
	w := newWorld(t, 8, 3)
	c, follower, leader := newClient(w), w.follower(), w.leader()
	w.workUntil(c, 2000, func() bool { return follower.status().SnapshotIndex > 0 })
	w.sleep(second)
	other := core.SnapshotMeta{Position: follower.handler.machine(core.DefaultGroup).recorded, Size: 1}
	w.arrive(core.Message{
		Kind: core.MsgSnapshotChunk, Group: core.DefaultGroup, From: leader.id, To: follower.id,
		Term: leader.status().Term, Snapshot: &other, Data: []byte{1},
	})
	w.sleep(second)
	follower.power()
	follower.start() // fails for a body that differs from the recorded one
	w.converge(c)
}

func TestReplicaTakesNoSnapshotAtThePositionOfOneThatArrives(t *testing.T) {
	w := newWorld(t, 8, 3)
	c, follower := newClient(w), w.follower()
	w.work(c, 1, tick)
	h, m := follower.handler, follower.handler.machine(core.DefaultGroup)
	arriving := core.SnapshotMeta{Position: m.at, Size: 2}
	h.receiver(&core.Message{Group: m.group, Snapshot: &arriving})
	if err := m.freeze(); err != nil {
		t.Fatal(err)
	}
	h.save(m, m.frozenStates[0])
	if got := h.completed.Saved; len(got) != 1 || got[0].OK {
		t.Errorf("got %+v, want a snapshot that was not taken", got)
	}
}
