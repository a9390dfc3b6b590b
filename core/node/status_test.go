package node

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestStatusHasTheDigestOfItsAppliedIndex reads the status where Node does: after the functions of
// finished jobs, and before the engine's next step.
func TestStatusHasTheDigestOfItsAppliedIndex(t *testing.T) {
	w := newWorld(t, 1, 3)
	c, digests, between := newClient(w), map[core.Index]uint64{}, 0
	check := func(h *host) {
		s, _ := h.handler.GroupStatus(core.DefaultGroup)
		if s.AppliedIndex != h.handler.machine(core.DefaultGroup).published[0].index {
			between++
		}
		if want, ok := digests[s.AppliedIndex]; s.Digest != 0 && ok && s.Digest != want {
			t.Fatalf("node %d: got digest %d at index %d, want %d", h.id, s.Digest, s.AppliedIndex, want)
		}
		if s.Digest != 0 {
			digests[s.AppliedIndex] = s.Digest
		}
	}
	leader := w.awaitLeader()
	w.run(minute, "300 commands", func() bool {
		for _, h := range w.hosts {
			if len(h.done) > 0 {
				h.done = append(h.done, func() { check(h) })
			}
		}
		if c.pending == 0 && len(c.refused) < 100 {
			c.put(leader)
		}
		return len(c.acked) >= 300
	})
	if len(digests) < 100 || between < 100 {
		t.Errorf("got %d digests, and %d statuses between a batch and a step", len(digests), between)
	}
}
