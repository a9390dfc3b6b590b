package whole

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

var (
	functionsFirst = flag.Uint64("functions.first", 1, "the first seed of TestFunctionSeeds")
	functionsSeeds = flag.Uint64("functions.seeds", 8, "the number of seeds of TestFunctionSeeds")
)

func TestFunctionSeeds(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	judged, injected := map[string]int{}, map[string]int{}
	for seed := *functionsFirst; seed < *functionsFirst+*functionsSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := RunFunctionsSeed(t, seed, log)
			add(injected, result.Faults)
			for _, v := range result.Verdicts {
				if add(judged, v.Judged); v.Err() != nil {
					t.Errorf("rule %s: %v", v.Rule, v.Err())
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make whole-functions SEED=%d SEEDS=1", result.Story, seed)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nfaults: %s\njudged: %s\n", *functionsSeeds, *functionsFirst,
		rules.Verdict{Judged: injected}.Summary(), rules.Verdict{Judged: judged}.Summary())
	for _, kind := range []string{"counts of commands", "counts of queries", "commands with a line"} {
		if judged[kind] == 0 {
			t.Errorf("no %s were judged", kind)
		}
	}
}
