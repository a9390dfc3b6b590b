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
	loadFirst = flag.Uint64("load.first", 1, "the first seed of the tests that call runLoadSeeds")
	loadSeeds = flag.Uint64("load.seeds", 8, "the number of their seeds")
)

func TestTasksSeeds(t *testing.T) {
	runLoadSeeds(t, "whole-tasks", RunTasksSeed, "holders", "wake-ups", "stopped imports")
}

func TestSettingsSeeds(t *testing.T) {
	runLoadSeeds(t, "whole-settings", RunSettingsSeed, "refusals", "commands", "upgraded machines")
}

// runLoadSeeds runs the seeds of a make target. Together, several must judge each kind.
func runLoadSeeds(t *testing.T, target string, run runner, kinds ...string) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	byRule, judged, injected := map[string]map[string]int{}, map[string]int{}, map[string]int{}
	for seed := *loadFirst; seed < *loadFirst+*loadSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := run(t, seed, log)
			add(injected, result.Faults)
			for _, v := range result.Verdicts {
				if byRule[v.Rule] == nil {
					byRule[v.Rule] = map[string]int{}
				}
				add(byRule[v.Rule], v.Judged)
				if add(judged, v.Judged); v.Err() != nil {
					t.Errorf("rule %s: %v", v.Rule, v.Err())
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make %s SEED=%d SEEDS=1", result.Story, target, seed)
			}
		})
	}
	fmt.Printf("%d seeds from %d on\nfaults: %s\n", *loadSeeds, *loadFirst,
		rules.Verdict{Judged: injected}.Summary())
	for _, rule := range slices.Sorted(maps.Keys(byRule)) {
		fmt.Printf("rule %s: %s\n", rule, rules.Verdict{Judged: byRule[rule]}.Summary())
	}
	for _, kind := range kinds {
		if judged[kind] == 0 && *loadSeeds >= 8 {
			t.Errorf("no %s were judged", kind)
		}
	}
}
