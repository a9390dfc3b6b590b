package setups

import (
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// smallDisks gives the nodes slow disks of a few MiB, with the default reserve. Some nodes, and all
// that join later, have twice the size. bbolt bypasses these disks, and pebble needs larger ones.
func smallDisks() whole.Part {
	var size int64
	var delay time.Duration
	var small int
	return whole.Part{
		Name: "small-disks", Odds: 15,
		Needs: []whole.Trait{whole.WAL}, Breaks: []whole.Trait{whole.LargeDisks},
		Prepare: func(w *whole.World) {
			size, small = whole.Pick[int64](w, 4, 6, 8)<<20, whole.Pick(w, 1, 2, 5, 5)
			if w.Has("crowded-disks") {
				size += 2 << 20 // the loads must fit into what is left
			}
			delay = whole.Pick(w, 0, time.Millisecond, 10*time.Millisecond)
			w.Note("%d disks have %d bytes and the others twice that; delay %v", small, size, delay)
		},
		Configure: func(w *whole.World, c *server.Config) {
			h := w.Host(c.ID)
			if h.Disk == nil {
				h.Disk = &whole.Disk{Size: size, Delay: delay}
				if c.ID > core.NodeID(min(small, w.Options.Nodes)) {
					h.Disk.Size *= 2
				}
			}
			c.DiskReserve = 0
			if delay > 0 && !w.Has("old-level") { // its restore writes the store wal
				c.Store = server.Plugin{Name: whole.SlowStore}
			}
		},
	}
}

// crowdedDisks lets other programs use up to half of each disk from the beginning.
func crowdedDisks() whole.Part {
	var percent int64
	return whole.Part{
		Name: "crowded-disks", Odds: 20, Requires: []string{"small-disks"},
		Prepare: func(w *whole.World) {
			percent = whole.Pick[int64](w, 25, 40, 50)
			w.Note("other programs use %d%% of each disk", percent)
		},
		Configure: func(w *whole.World, c *server.Config) {
			if d := w.Host(c.ID).Disk; d.Base == 0 {
				d.Base = d.Size * percent / 100
			}
		},
	}
}
