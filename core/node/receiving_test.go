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
