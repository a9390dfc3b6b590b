package rostersim

import (
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

var (
	first = flag.Uint64("sim.first", 1, "the seed to begin with")
	seeds = flag.Int("sim.seeds", 10, "how many seeds to run")
	logs  = flag.Bool("sim.log", false, "print faults, decisions and memberships")

	until = flag.Int("sim.until", 0, "run up to so many seeds, until one violates -sim.rule")
	want  = flag.String("sim.rule", "", "with -sim.until, the rule")
)

// enoughSeeds is the number of seeds that must reach each case.
const enoughSeeds = 1000

func TestSeeds(t *testing.T) {
	var log io.Writer
	if *logs {
		log = os.Stdout
	}
	total, failed, seconds, began := map[counter]int{}, 0, 0.0, time.Now()
	for seed := *first; seed < *first+uint64(*seeds); seed++ {
		w := run(seed, log)
		seconds += float64(w.Now()) / 1e9
		if w.Violation != nil {
			failed++
			t.Errorf("seed %d: %v\nto see it again: make sim-roster SEED=%d SEEDS=1 LOG=1", seed,
				w.Violation, seed)
		}
		for c, times := range w.coverage {
			total[c] += times
		}
	}
	var cases strings.Builder
	for _, c := range counters {
		fmt.Fprintf(&cases, "%9d %s\n", total[c], c)
		if total[c] == 0 && *seeds >= enoughSeeds {
			t.Errorf("no seed has reached the case %q", c)
		}
	}
	t.Logf("%d seeds from %d on, %d failed: %.0f s of virtual time in %.1f s\n%s", *seeds, *first,
		failed, seconds, time.Since(began).Seconds(), &cases)
}

func TestSeedsOfKnownCauses(t *testing.T) {
	for _, seed := range []uint64{
		9141553,  // an answer that arrives with the exchange does not count
		81060188, // a voter of unknown zone returned between two surveys
		81060373, // a delayed answer of an earlier term does not count
	} {
		if v := run(seed, nil).Violation; v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

func TestSeedRepeatsItself(t *testing.T) {
	if a, b := run(1, nil), run(1, nil); a.Trace != b.Trace || a.Scheduled != b.Scheduled {
		t.Errorf("got trace %x of %d events, then %x of %d", a.Trace, a.Scheduled, b.Trace, b.Scheduled)
	}
}

// TestUntilCaught is run by cli/internal/lab/mutants, with a fault in production code.
func TestUntilCaught(t *testing.T) {
	for n := 1; n <= *until; n++ {
		if v := run(uint64(n), nil).Violation; v != nil && v.Rule == virtual.Rule(*want) {
			t.Fatalf("caught by %s after %d seeds: %v", v.Rule, n, v)
		}
	}
}
