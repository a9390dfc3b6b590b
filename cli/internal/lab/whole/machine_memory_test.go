package whole

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestClientsOfOneMachineLeaveMemoryToOthers(t *testing.T) {
	const script = `return { name = "sizes", version = 1, commands = { rest = function() end },
		queries = { length = function(text) return #text end } }`
	const limit = rules.LittleMemory
	text := func(n int) string { return strconv.Quote(strings.Repeat("x", n)) }
	for _, via := range []rules.Entrance{rules.HTTP, rules.Batch, rules.GRPC, rules.Native} {
		budget := core.NewBudget(limit)
		small := func(c *server.Config) { c.Development.Budget = budget }
		withHosting(t, Options{Nodes: 1, Script: script, Adjust: small}, func(t *testing.T, h hosting) {
			h.Pass(5 * time.Second)
			h.CreateMachine("a", script, 1)
			ctx, stop := context.WithCancel(context.Background())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			clients := rules.NewOperator(rules.Config{Dial: h.Dial}, rules.Truth{})
			at := rules.Node{ID: 1, API: h.Host(1).API}
			waiting := rules.Request{
				Function: "length", Args: []string{text(40_000)}, IsQuery: true, AtLeast: 1_000_000,
				Timeout: time.Minute,
			}
			for range 150 {
				running.Go(func() { clients.Send(ctx, via, at, "a", waiting) }) // ends with ctx
				h.Pass(4 * time.Millisecond)
			}
			if used := budget.Used(); used < limit/2 || used > limit/8*7 {
				t.Errorf("%s: the clients of a machine hold %d bytes of %d", via, used, limit)
			}
			r := rules.Request{Function: "length", Args: []string{text(70_000)}, IsQuery: true}
			if reply := clients.Send(ctx, via, at, core.DefaultMachine, r); reply.Text != "70000" {
				t.Errorf("%s: a client of another machine gets %+v", via, reply)
			}
		})
	}
}
