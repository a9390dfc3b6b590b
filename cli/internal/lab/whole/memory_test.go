package whole

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestMajorityWithLittleMemoryStopsTheLargestMachine(t *testing.T) {
	const hoard = `local rows = state.map("rows")
		return { name = "hoard", version = 1, commands = {
		  keep = function(key) rows:set(key, string.rep("x", 100000)) return "kept" end,
		  toss = function(key) rows:delete(key) end } }`
	often := func(c *server.Config) { c.SnapshotEntries = 10 }
	withHosting(t, Options{Nodes: 3, Adjust: often}, func(t *testing.T, h hosting) {
		o := operator(h)
		o.Pass(5 * time.Second)
		o.CreateMachine("large", hoard, 3)
		o.CreateMachine("small", hoard, 3)
		h.Host(3).MemoryLimit.Store(8 << 20)
		h.Host(2).MemoryLimit.Store(8 << 20)
		o.Pass(2 * time.Second)
		var err error
		n := 0
		for ; err == nil && n < 80; n++ {
			_, err = callOnce(h.limit(), h.machine(1, "large"), "keep", fmt.Sprint(n))
			o.Pass(50 * time.Millisecond)
		}
		if f, ok := errors.AsType[*core.Failure](err); !ok || f.Code != core.CodeMemoryFull || n < 42 {
			t.Fatalf("got %v after %d rows, want %s after half of the memory", err, n, core.CodeMemoryFull)
		}
		o.Pass(time.Second)
		o.says("1", "call keep more --on-machine large", "node 2 uses")
		o.says("1", "call keep one --on-machine small", "kept")
		o.says("1", "cluster why", "the memory of node 3 is almost full")
		o.says("1", "cluster why", "the memory of node 2 has no free capacity:")
		for i := range 10 {
			if _, err = callOnce(h.limit(), h.machine(1, "large"), "toss", fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		o.Pass(time.Second)
		o.says("1", "call keep more --on-machine large", "kept")
	})
}
