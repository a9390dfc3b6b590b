package sim

import "github.com/tidelock-raft/tidelock/core"

// Limits of resources.
const (
	maxEvents     = 200_000 // events in the queue
	maxInbox      = 20_000  // messages and requests that a host has not processed
	maxExtraFiles = 40      // files of a log beyond those that its entries need
)

// resourcesChecker checks that queues have a limit at all times, and that the logs of a healed
// cluster have been compacted as configured.
type resourcesChecker struct {
	Bystander
	s *oracle
}

func newResourcesChecker(s *oracle) Observer { return &resourcesChecker{s: s} }

// Delivered implements Observer.
func (c *resourcesChecker) Delivered(h *Host, _ *core.Message) {
	w := c.s.w
	if n := len(w.queue.events); n > maxEvents {
		w.Fail("resources", "%d events are pending, limit %d", n, maxEvents)
	}
	if n := len(h.events.Messages) + len(h.events.Requests); n > maxInbox {
		w.Fail("resources", "host %d has %d unhandled events, limit %d", h.ID, n, maxInbox)
	}
}

// Checkpoint implements Observer.
func (c *resourcesChecker) Checkpoint() {
	w := c.s.w
	for _, h := range w.Hosts {
		if !h.Up() {
			continue
		}
		d := c.s.disk(h.ID)
		kept, bytes := d.last().Index-d.snapshot.Index, int64(0)
		for i := range d.entries {
			bytes += int64(d.entries[i].Size())
		}
		// The next snapshot also waits until the applied entries are as large as the last snapshot,
		// for a checkpoint, and for the verdict on its digest.
		most := 4*w.Options.Engine.SnapshotEntries + 4*int(d.snapshot.Size)/core.EntryOverhead + 2000
		if int(kept) > most {
			w.Fail("resources", "host %d has %d entries after its snapshot, limit %d", h.ID, kept, most)
		}
		files, err := h.Disk.List("wal")
		limit := maxExtraFiles + int(4*bytes/w.Options.SegmentBytes)
		if err != nil || len(files) > limit {
			w.Fail("resources", "the log of host %d has %d files, limit %d: %v",
				h.ID, len(files), limit, err)
		}
	}
}
