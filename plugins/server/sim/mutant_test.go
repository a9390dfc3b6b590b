package sim

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

var (
	until = flag.Int("sim.until", 0, "run seeds from 1 on until one fails, so many at most")
	rule  = flag.String("sim.rule", "", "with -sim.until, the rule of a machine to violate")
)

// TestUntilCaught runs seeds until a checker reports a violation. The command mutants runs it with
// a fault in production code. Each seed runs with the registers in version 5 of the language, so
// that new operations do not change the worlds that notice faults of consensus, and again if it
// draws the machine with collections.
func TestUntilCaught(t *testing.T) {
	if *rule != "" {
		untilViolated(t)
		return
	}
	for n := 1; n <= *until; n++ {
		fmt.Println("run", n) // before the run, which may panic
		worlds := []Options{Draw(uint64(n), Options{Language: scripting.OldestLanguage})}
		if drawn := Draw(uint64(n), Options{}); drawn.Script != nil && !isApplication(drawn) {
			worlds = append(worlds, drawn)
		}
		for _, world := range worlds {
			if o := Run(world); o.Failed() {
				t.Fatalf("caught by %s after %d seeds: %v", o.Rule(), n, o.Err)
			}
		}
	}
}

// untilViolated runs worlds with the machine of the wanted rule until one violates it.
func untilViolated(t *testing.T) {
	draw := drawApplication
	if slices.Contains(timerRules, *rule) {
		draw = drawTimers
	}
	if slices.Contains(routeRules, *rule) {
		draw = drawRoutes
	}
	for n, seed := 1, uint64(1); n <= *until; n++ {
		o := Run(draw(seed, Options{}))
		seed = o.Options.Seed + 1
		if o.Rule() == *rule {
			t.Fatalf("caught by %s after %d seeds: %v", o.Rule(), n, o.Err)
		}
	}
}
