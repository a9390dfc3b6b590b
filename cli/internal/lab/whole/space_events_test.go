package whole

import (
	"errors"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestSizeLimitFreesADiskThatEventsHaveFilled(t *testing.T) {
	const herald = `local notes = state.map("notes")
		return { name = "herald", version = 1, commands = {
		  tell = function() emit("news", string.rep("x", 100000)) end,
		  save = function() notes:set("note", string.rep("x", 10000)) return "saved" end } }`
	small := func(c *server.Config) {
		c.StoreFS, c.DiskReserve = (&Disk{Size: 8 << 20}).Mount(c.Dir, c.Seed), 0
	}
	withHosting(t, Options{Nodes: 1, Adjust: small}, func(t *testing.T, h hosting) {
		o := operator(h)
		o.Pass(5 * time.Second)
		o.CreateMachine("a", herald, 1)
		var err error
		for n := 0; err == nil && n < 80; n++ {
			_, err = callOnce(h.limit(), h.machine(1, "a"), "tell")
			o.Pass(200 * time.Millisecond)
		}
		if f, ok := errors.AsType[*core.Failure](err); !ok || f.Code != core.CodeDiskFull {
			t.Fatalf("got %v, want %s", err, core.CodeDiskFull)
		}
		o.says("1", "call tell --on-machine a", "Events take")
		o.says("1", "machine list", "MiB of events")
		o.says("1", "cluster why", "events that the script has emitted take")
		o.says("1", "cluster why", "tidelock machine set a --max-size SIZE")
		o.says("1", "machine set a --max-size 5MiB", "max-size=5MiB")
		o.Pass(10 * time.Second)
		for range 80 {
			if _, err = callOnce(h.limit(), h.machine(1, "a"), "tell"); err != nil {
				t.Fatal(err)
			}
			o.Pass(200 * time.Millisecond)
		}
		o.says("1", "call save --on-machine a", "saved")
	})
}
