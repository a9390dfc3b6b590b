package whole

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

var (
	greedyFirst = flag.Uint64("greedy.first", 1, "the first seed with a greedy user")
	greedySeeds = flag.Uint64("greedy.seeds", uint64(len(ways)), "the number of such seeds")
)

func TestGreedyUser(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	judged, injected := map[string]map[string]int{}, map[string]int{}
	for seed := *greedyFirst; seed < *greedyFirst+*greedySeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := RunGreedySeed(t, seed, log)
			add(injected, result.Faults)
			if judgeGreed(t, result, judged); t.Failed() || *verbose {
				t.Logf("%sagain: make whole-greedy SEED=%d SEEDS=1", result.Story, seed)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nways and faults: %s\n", *greedySeeds, *greedyFirst,
		rules.Verdict{Judged: injected}.Summary())
	for _, rule := range slices.Sorted(maps.Keys(judged)) {
		fmt.Printf("rule %s: %s\n", rule, rules.Verdict{Judged: judged[rule]}.Summary())
	}
}

func judgeGreed(t *testing.T, result Result, judged map[string]map[string]int) {
	for _, v := range result.Verdicts {
		if judged[v.Rule] == nil {
			judged[v.Rule] = map[string]int{}
		}
		if add(judged[v.Rule], v.Judged); v.Err() != nil {
			t.Errorf("rule %s: %v", v.Rule, v.Err())
		}
	}
}

// TestGreedyUserAtTheRealLimits fills the keys with replies of 4 MB.
func TestGreedyUserAtTheRealLimits(t *testing.T) {
	judged := map[string]map[string]int{}
	large := way{name: "large replies", protocols: onlyNative, begin: takingKeys(largeReply)}
	judgeGreed(t, runGreedy(t, 1, nil, greed{way: large, shrink: 1, nodes: 1}), judged)
	if judged["return"]["returns"] == 0 {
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
		if all.Wait(); kept() < limit {
			t.Errorf("the keys have %d bytes, want more than the limit of %d", kept(), limit)
		}
	}
	at := way{name: "keys at once", protocols: onlyNative, begin: overrun, isEverywhere: true}
	result := runGreedy(t, 1, nil, greed{way: at, shrink: shrunk, nodes: 3})
	judgeGreed(t, result, map[string]map[string]int{})
}
