package whole

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestClientsOfOneMachineLeaveMemoryToOthers(t *testing.T) {
	const script = `return { name = "sizes", version = 1, commands = { rest = function() end },
		queries = { length = function(text) return #text end } }`
	text := func(n int) string { return strconv.Quote(strings.Repeat("x", n)) }
	for _, protocol := range withOptions {
		budget := core.NewBudget(littleMemory)
		small := func(c *server.Config) { c.Development.Budget = budget }
		withHosting(t, Options{Nodes: 1, Script: script, Adjust: small}, func(t *testing.T, h hosting) {
			h.Pass(5 * time.Second)
			h.CreateMachine("a", script, 1)
			ctx, stop := context.WithCancel(context.Background())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			waiting := invocation{
				function: "length", argument: text(40_000), isQuery: true, atLeast: 1_000_000,
				timeout: time.Minute,
			}
			for range 150 {
				running.Go(func() { // ends with ctx
					l := newRoute(protocol, h.Host(1).API, "a", "").open(h.Dial)
					defer l.close()
					l.do(ctx, waiting)
				})
				h.Pass(4 * time.Millisecond)
			}
			if used := budget.Used(); used < littleMemory/2 || used > littleMemory/8*7 {
				t.Errorf("%s: the clients of a machine hold %d bytes of %d", protocol, used, littleMemory)
			}
			l := newRoute(protocol, h.Host(1).API, core.DefaultMachine, "").open(h.Dial)
			defer l.close()
			c := invocation{function: "length", argument: text(70_000), isQuery: true}
			if a := l.do(ctx, c); a.value != "70000" {
				t.Errorf("%s: a client of another machine gets %v", protocol, a)
			}
		})
	}
}
