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
	savingFirst = flag.Uint64("saving.first", 1, "the first seed of TestSavingSeeds")
	savingSeeds = flag.Uint64("saving.seeds", 4, "the number of seeds of TestSavingSeeds")
)

func TestSavingSeeds(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	judged, injected := map[string]int{}, map[string]int{}
	for seed := *savingFirst; seed < *savingFirst+*savingSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := RunSavingSeed(t, seed, log)
			add(injected, result.Faults)
			for _, v := range result.Verdicts {
				if add(judged, v.Judged); v.Err() != nil {
					t.Errorf("rule %s: %v", v.Rule, v.Err())
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make whole-backups SEED=%d SEEDS=1", result.Story, seed)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nfaults: %s\njudged: %s\n", *savingSeeds, *savingFirst,
		rules.Verdict{Judged: injected}.Summary(), rules.Verdict{Judged: judged}.Summary())
	if judged["restored writes"] == 0 {
		t.Error("no restored write was judged")
	}
}
