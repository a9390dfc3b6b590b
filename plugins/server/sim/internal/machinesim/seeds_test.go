package machinesim

import (
	"flag"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

var (
	first = flag.Uint64("sim.first", 0, "the seed to begin with; 0: run the fixed seeds")
	seeds = flag.Int("sim.seeds", 1, "with -sim.first, how many seeds to run")
	logs  = flag.Bool("sim.log", false, "print operations, faults, memberships and the directory")

	scenarioSeed = flag.Uint64("sim.scenario", 1, "the seed of the scenarios")
	stride       = flag.Int("sim.stride", 7, "cut the power at every so many steps of an operation")

	until = flag.Int("sim.until", 0, "run up to so many seeds, until one violates -sim.rule")
	want  = flag.String("sim.rule", "", "with -sim.until, the rule")
)

// fixed is the number of seeds, from 1 on, that run in every test of the package.
const fixed = 28

// rare are the cases that a few seeds may miss. Each has a scenario.
var rare = []counter{
	adopted, rescued, replaced, destroyed, logLost, recovered, askedAfterDrop, completed,
	retargeted, healedBack,
}

func logWriter() io.Writer {
	if *logs {
		return os.Stdout
	}
	return nil
}

func TestSeeds(t *testing.T) {
	from, n := uint64(1), fixed
	if *first != 0 {
		from, n = *first, *seeds
	}
	total, failed, seconds, began := coverage{}, 0, 0.0, time.Now()
	for seed := from; seed < from+uint64(n); seed++ {
		w := run(seed, logWriter())
		seconds += float64(w.Now()) / 1e9
		if w.Violation != nil {
			failed++
			t.Errorf("seed %d: %v\nto see it again: make sim-machines SEED=%d SEEDS=1 LOG=1", seed,
				w.Violation, seed)
		}
		for c, times := range w.coverage {
			total[c] += times
		}
	}
	t.Logf("%d seeds from %d on, %d failed: %.0f s of virtual time in %.1f s\n%v", n, from, failed,
		seconds, time.Since(began).Seconds(), total)
	for _, c := range counters {
		if total[c] == 0 && (n >= 200 || *first == 0 && !slices.Contains(rare, c)) {
			t.Errorf("no seed has reached the case %q", c)
		}
	}
}

func TestSeedsOfKnownCauses(t *testing.T) {
	for _, seed := range []uint64{
		9131027,  // a removed node that still runs keeps a dropped machine serving, as it may
		9131296,  // after a recovery, a move waited for a dead node that was not known to be new
		81060326, // a delayed move began after the cluster had come to rest
		81060417, // after a recovery, a cancelled move waited for a dead node that had no vote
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
