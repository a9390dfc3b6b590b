package node

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// TestStuckMachinesDelayNoOther: more groups than there are idle goroutines never return from their
// commands and queries, and callers fill their queues. Another group answers without any time
// passing, at its leader and through a follower.
func TestStuckMachinesDelayNoOther(t *testing.T) {
	const free, lastStuck = 2, 3 + maxIdle
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, func(c *Config) { c.MaxRequests, c.Engine.MaxForwards = 128, 128 })
		for g := core.GroupID(free); g <= lastStuck; g++ {
			f.create(g, f.nodes...)
		}
		for g := core.GroupID(free + 1); g <= lastStuck; g++ {
			f.roles(g)
			defer f.stop("query", g)()
			defer f.stop("apply", g)()
			for _, kind := range []core.RequestKind{core.RequestQuery, core.RequestCommand} {
				for i := range 3 * 130 {
					submit(f.nodes[i%3], g, kind)
				}
				synctest.Wait()
			}
		}
		f.roles(free)
		synctest.Wait()
		if n := f.waiting.Load(); n < 3*(lastStuck-free) {
			t.Fatalf("only %d jobs are stuck", n)
		}
		for _, n := range f.nodes {
			for _, kind := range []core.RequestKind{core.RequestCommand, core.RequestQuery} {
				began := time.Now()
				if r := <-submit(n, free, kind); r.Err != nil || time.Since(began) > 0 {
					t.Errorf("request of kind %d: error %v after %v", kind, r.Err, time.Since(began))
				}
			}
		}
	})
}

// TestOneGroupCannotFillTheMailbox: unless it is alone.
func TestOneGroupCannotFillTheMailbox(t *testing.T) {
	for name, size := range map[string]int{"requests": 0, "bytes": 100} {
		for groups, want := range map[int64]int{1: 100, 2: 75} {
			b := newMailbox(Config{MaxRequests: 100 + 10*size, MaxRequestBytes: 10_000})
			b.groups.Store(groups)
			of := func(g core.GroupID) []core.Request {
				return slices.Repeat([]core.Request{{Group: g, Data: make([]byte, size)}}, 200)
			}
			first, _, _ := b.requests(of(2))
			if second, _, _ := b.requests(of(3)); first != want || (second > 0) != (groups > 1) {
				t.Errorf("%s, %d groups: took %d and %d, want %d first", name, groups, first, second, want)
			}
		}
	}
}

// TestLargeResultsBelongToTheirGroup: they share the room of the node.
func TestLargeResultsBelongToTheirGroup(t *testing.T) {
	var l largeResults
	l.add(largeResult{group: 2, index: 7, value: []byte("two")}, 1<<20)
	if r := l.complete(3, core.Reply{Index: 7}); !errors.Is(r.Err, core.ErrUnknownOutcome) {
		t.Errorf("another group gets %+v", r)
	}
	if r := l.complete(2, core.Reply{Index: 7}); string(r.Result.Value) != "two" {
		t.Errorf("got %+v, want its result", r)
	}
}
