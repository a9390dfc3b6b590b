//go:build !race

package node

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
)

// TestCommandsAllocateLittle checks that the commands of a batch share its allocations. It runs in
// virtual time, so that a busy machine causes no election: each refused command allocates an error.
func TestCommandsAllocateLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startNodes(t, 3, func(c *Config) {
			c.Machine = func(core.GroupID) (core.StateMachine, error) { return nothing{newJournal()}, nil }
			c.Engine.SnapshotEntries, c.Engine.SnapshotBytes = 1<<30, 1<<40
		})
		leader := nodes[insist(t, nodes[0], core.Request{Kind: core.RequestCommand}).Leader-1]
		const batch = 1024
		done := make(window, batch)
		requests := slices.Repeat([]core.Request{{
			Group: core.DefaultGroup, Kind: core.RequestCommand, Data: make([]byte, 128), Caller: done,
		}}, batch)
		per := testing.AllocsPerRun(50, func() {
			for i := range requests {
				leader.Submit(requests[i : i+1])
			}
			for range batch {
				<-done
			}
		}) / batch
		t.Logf("%.2f allocations a command", per)
		if per > 0.5 {
			t.Errorf("got %.2f allocations a command on three nodes together, want at most 0.5", per)
		}
	})
}

// TestQueriesHardlyAllocate on their way from the engine to their callers, when there are many.
func TestQueriesHardlyAllocate(t *testing.T) {
	b, _ := newCountingBench(t, 10_000)
	b.goOn()
	got, data := tally(0), []byte("x")
	allocs := testing.AllocsPerRun(20, func() {
		for range 1000 {
			b.in.Requests = append(b.in.Requests, core.Request{
				Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale, Caller: &got,
				Data: data,
			})
		}
		b.handle()
		b.handle(b.work(WorkerQuery)...)
	})
	// A view makes one answer each; the rest is what lists grow by, and what a batch takes.
	if allocs > 1050 || got != 21_000 {
		t.Errorf("%v allocations for 1000 queries, want 1050 at most; %d answers", allocs, got)
	}
}
