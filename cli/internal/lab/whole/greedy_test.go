package whole

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestGreedyUser(t *testing.T) {
	s := newSeries(t, 1)
	s.seeds = cmp.Or(*seeds, uint64(len(ways))) // also with -short, as each way has its own code
	s.runAll("whole-greedy", RunGreedySeed)
}

// TestGreedyUserAtTheRealLimits fills the keys with replies of 4 MB.
func TestGreedyUserAtTheRealLimits(t *testing.T) {
	s := newSeries(t, 1)
	large := way{name: "large replies", protocols: onlyNative, begin: takingKeys(largeReply)}
	s.judge(t, runGreedy(t, 1, nil, greed{way: large, shrink: 1, nodes: 1}))
	if s.judged["return"]["returns"] == 0 {
		t.Error("the greedy user was not refused")
	}
}

// TestKeysOnTheirWayLeaveTheReserve fills a user's share of the keys of the nodes almost, and then
// sends so many commands at once that their results are larger than the reserve.
func TestKeysOnTheirWayLeaveTheReserve(t *testing.T) {
	const limit, size = (320 << 20) / shrunk, largeReply / shrunk
	overrun := func(w *greedyWorld, ctx context.Context) {
		var links []link
		for range takers {
			for _, r := range w.routes() {
				links = append(links, r.open(w.Dial))
				defer links[len(links)-1].close()
			}
		}
		kept := func() int {
			w.Pass(200 * time.Millisecond)
			n, _ := metricIn(w.metrics(1), `kept_bytes{table="keys"}`)
			return n
		}
		take := func(n int) {
			c := invocation{function: "blob", argument: fmt.Sprint(size), key: fmt.Sprint(n)}
			links[n%len(links)].do(ctx, c) // the result shows in kept
		}
		n := 0
		for ; n < limit/size && kept() < limit/8*7-size-256; n++ {
			take(n)
		}
		var all sync.WaitGroup
		for i := range links {
			all.Go(func() { take(n + i) }) // awaited below
		}
		all.Wait()
		if kept() < limit {
			t.Errorf("the keys have %d bytes, want more than the limit of %d", kept(), limit)
		}
	}
	at := way{name: "keys at once", protocols: onlyNative, begin: overrun, isEverywhere: true}
	result := runGreedy(t, 1, nil, greed{way: at, shrink: shrunk, nodes: 3})
	newSeries(t, 1).judge(t, result)
}
