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
	spaceFirst = flag.Uint64("space.first", 1, "the first seed with small disks")
	spaceSeeds = flag.Uint64("space.seeds", 6, "the number of seeds with small disks")
	spaceStore = flag.String("space.store", "wal", "the store on small disks: wal or pebble")
)

func TestFullDisks(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	judged, injected := map[string]int{}, map[string]int{}
	for seed := *spaceFirst; seed < *spaceFirst+*spaceSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := RunSpaceSeed(t, seed, *spaceStore, log)
			add(injected, result.Faults)
			for _, v := range result.Verdicts {
				if add(judged, v.Judged); v.Err() != nil {
					t.Errorf("rule %s: %v", v.Rule, v.Err())
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make space SEED=%d SEEDS=1 STORE=%s", result.Story, seed, *spaceStore)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nfaults: %s\nrule space: %s\n", *spaceSeeds, *spaceFirst,
		rules.Verdict{Judged: injected}.Summary(), rules.Verdict{Judged: judged}.Summary())
}
