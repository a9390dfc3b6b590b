package sim

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

var (
	first   = flag.Uint64("sim.first", 0, "the seed to begin with; 0: fixed seeds, then fresh ones")
	seeds   = flag.Int("sim.seeds", 0, "how many seeds to run; 0: TIDELOCK_SIM_SEEDS, or 3")
	minutes = flag.Float64("sim.minutes", 0, "run seeds for so long, instead of a number of them")
	once    = flag.Bool("sim.once", false, "run each seed once, and not a second time to compare")
	shrink  = flag.Bool("sim.shrink", false, "shrink the schedule of a seed that fails")

	language = flag.Uint("sim.language", 0, "with -sim.first, the version of the language; 0: by seed")

	applications = flag.Bool("sim.applications", false,
		"with -sim.first, skip the seeds that do not run application.lua")
	onlyRoutes = flag.Bool("sim.routes", false, "the same for routes.lua")
	onlyTimers = flag.Bool("sim.timers", false, "the same for timers.lua")
)

// TestMain lets the heap grow further than by default: a world has a small one and allocates a lot.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	m.Run()
}

// fixed is the number of seeds, from 101 on, that run in every test of the package.
const fixed = 6

// kept has seeds that have failed once, with the reason. A change of what is drawn changes the runs
// of all seeds, so each fault also has a scenario, a transcript or a mutant. These seeds run in
// version 5 of the language, as they did then.
var kept = []struct {
	seed uint64
	why  string
}{
	{2, "a forwarded command that the network repeated was executed twice"},
	{3, "a frame with a flipped bit was accepted"},
	{500035, "a returning node could not reply to a leader that had joined in the meantime"},
	{1181, "the simulator ignored commands with an unknown outcome"},
	{1214, "the simulator needed a host with a damaged disk for its majority"},
	{1241, "as seed 1214"}, {1246, "as seed 1214"},
	{101166, "the simulator removed the newest file of a log"},
	{2001349, "the simulator expected a leader to stay that received no messages"},
	{500191, "a checker took a leader that committed and stepped down in one step for a follower"},
	{70099, "a late reply about a replaced disk made a leader step down"},
	{165, "the simulator let a sole founder begin the group again on an empty disk"},
	{41000612, "a checker compared a follower with a leader that had applied less"},
	{43003986, "the simulator counted on a disk whose vote had gone to the one that had replaced it"},
	{43010523, "the simulator demoted a voter beside such a disk"},
	{7300241, "a checker allowed no hand-over for a disk that had been slow until the faults ended"},
	{1223, "not recorded"}, {1000096, "not recorded"}, {1000430, "not recorded"},
	{1000456, "not recorded"},
}

// TestSeeds runs worlds that are drawn from seeds. It runs most of them twice and compares the
// traces.
func TestSeeds(t *testing.T) {
	if *first != 0 || *minutes != 0 {
		runRange(t, max(*first, 1))
		return
	}
	var total Coverage
	for _, k := range kept {
		t.Logf("seed %d is kept: %s", k.seed, k.why)
		o := Options{Language: scripting.OldestLanguage}
		if k.seed == 43003986 || k.seed == 43010523 { // these have failed only in this language
			o.Language = 7
		}
		runSeed(t, Draw(k.seed, o), true, &total)
	}
	for seed := range uint64(fixed) {
		runSeed(t, Draw(101+seed, Options{}), *once, &total)
	}
	fresh := uint64(time.Now().UnixNano()) >> 10
	t.Logf("fresh seeds from %d on", fresh)
	for i := range uint64(number()) {
		runSeed(t, Draw(fresh+i, Options{}), *once, &total)
	}
}

// number returns the number of seeds besides the fixed ones.
func number() int {
	if *seeds > 0 {
		return *seeds
	}
	if n, err := strconv.Atoi(os.Getenv("TIDELOCK_SIM_SEEDS")); err == nil {
		return n
	}
	return 3
}

func runRange(t *testing.T, seed uint64) {
	var total Coverage
	var virtual float64
	var events, failed uint64
	began := time.Now()
	n, next := 0, seed
	goOn := func() bool {
		if *minutes > 0 {
			return time.Since(began).Minutes() < *minutes
		}
		return n < number()
	}
	for ; goOn(); n++ {
		drawn := Draw(next, Options{Language: uint32(*language)})
		if *applications {
			drawn = drawApplication(next, Options{})
		}
		if *onlyRoutes {
			drawn = drawRoutes(next, Options{})
		}
		if *onlyTimers {
			drawn = drawTimers(next, Options{})
		}
		o := runSeed(t, drawn, *once, &total)
		outlast(t, drawn)
		next = drawn.Seed + 1
		virtual += seconds(o.Report.Virtual)
		events += o.Report.Events
		if o.Failed() {
			failed++
		}
	}
	real := time.Since(began).Seconds()
	t.Logf("%d seeds from %d on, %d failed: %.1f h of virtual time in %.0f s, %.0f times as fast, "+
		"%.0f events/s", n, seed, failed, virtual/3600, real, virtual/real, float64(events)/real)
	t.Logf("\n%v", &total)
}

// runSeed runs a drawn world, and unless once is set, runs it again and compares the traces.
func runSeed(t *testing.T, drawn Options, once bool, total *Coverage) *Outcome {
	t.Helper()
	o, seed := Run(drawn), drawn.Seed
	t.Logf("seed %d: %d hosts, %s in language %d, %.0f s, %+v", seed, o.Options.Nodes,
		o.Options.Script.Name, o.Options.Language, seconds(o.Report.Virtual), o.Report)
	total.Add(&o.Coverage)
	if o.Failed() {
		small := o
		if *shrink {
			small = Shrink(o, func(p Options) *Outcome { return Run(p) })
		}
		t.Errorf("%v\nto see it again: go test ./plugins/server/sim -run TestSeeds -sim.first %d "+
			"-sim.seeds 1 -sim.language %d", small, seed, drawn.Language)
		return o
	}
	if once {
		return o
	}
	if again := Run(drawn); again.Trace != o.Trace {
		t.Errorf("seed %d: got trace %x, then %x", seed, o.Trace, again.Trace)
	}
	return o
}
