package node

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// TestQuietMachineDropsTheResultsOfKeys: they may be copies of rows that were deleted.
func TestQuietMachineDropsTheResultsOfKeys(t *testing.T) {
	w := newWorld(t, 1, 1)
	h := w.awaitLeader()
	key := session.Header{Op: session.OpKeyed, Key: core.CommandKey{Key: "k"}}
	data, _ := key.AppendBinary(nil)
	w.answered(h, core.Request{Kind: core.RequestKeyed, Data: append(data, "12345678"...)})
	m := h.handler.machine(core.DefaultGroup)
	w.sleep(session.KeyTime - second)
	before, at := m.sm.Keys(), m.at.Index
	w.sleep(3 * expireEvery)
	if after := m.sm.Keys(); before != 1 || after != 0 || m.at.Index != at+1 {
		t.Errorf("got %d keys, then %d after %d entries; want 1, 0 and 1", before, after, m.at.Index-at)
	}
}
