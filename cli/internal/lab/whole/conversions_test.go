package whole

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestConversionKeepsEqualNodesWithinTheirLimit converts rows so fast that the reports of the
// followers lag far behind the leader's own figure. It must not take them for nodes with more room.
func TestConversionKeepsEqualNodesWithinTheirLimit(t *testing.T) {
	const (
		limit, rows = 4 << 20, 200
		padded      = `local rows = state.map("rows")
			return { name = "padded", version = %d,
			  commands = { fill = function(n) for i = 1, n do rows:set(i, "") end end },
			  convert = { rows = function() return string.rep("x", %d) end } }`
	)
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, hosts hosting) {
		h, o := hoard{hosts, "padded"}, operator(hosts)
		h.Pass(5 * time.Second)
		h.CreateMachine(h.name, fmt.Sprintf(padded, 1, 0), 3)
		h.Check(h.call(1, "fill", rows))
		for _, id := range h.Running() {
			h.Host(id).MemoryLimit.Store(limit)
		}
		h.Pass(2 * time.Second)
		file := filepath.Join(t.TempDir(), "padded.lua")
		h.Check(os.WriteFile(file, fmt.Appendf(nil, padded, 2, limit/rows), 0o600))
		o.says("1", "script push "+file+" --on-machine padded", "")
		h.Pass(10 * time.Second)
		for _, id := range h.Running() {
			used, lack := h.Host(id).Status().Memory.UsedBytes, h.replica(id).Stalled
			if used < limit*2/3 || used > limit*3/4 || lack != "" {
				t.Errorf("node %d uses %d%% of its memory and lacks %q, want 67%% to 75%% and no stall",
					id, used*100/limit, lack)
			}
		}
		o.says("1", "cluster why", "the conversion of rows has stopped")
	})
}
