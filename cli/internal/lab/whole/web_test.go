package whole

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

var (
	webFirst = flag.Uint64("web.first", 1, "the first seed with end users")
	webSeeds = flag.Uint64("web.seeds", 8, "the number of seeds with end users")
)

func TestWebSeeds(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	judged, injected := map[string]map[string]int{}, map[string]int{}
	for seed := *webFirst; seed < *webFirst+*webSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := RunWebSeed(t, seed, log)
			add(injected, result.Faults)
			for _, v := range result.Verdicts {
				if judged[v.Rule] == nil {
					judged[v.Rule] = map[string]int{}
				}
				if add(judged[v.Rule], v.Judged); v.Err() != nil {
					t.Errorf("rule %s: %v", v.Rule, v.Err())
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make whole-web SEED=%d SEEDS=1", result.Story, seed)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nfaults: %s\n", *webSeeds, *webFirst,
		rules.Verdict{Judged: injected}.Summary())
	for _, rule := range slices.Sorted(maps.Keys(judged)) {
		fmt.Printf("rule %s: %s\n", rule, rules.Verdict{Judged: judged[rule]}.Summary())
	}
}
