package whole

import (
	"cmp"
	"flag"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

var (
	first   = flag.Uint64("whole.first", 1, "the first seed")
	seeds   = flag.Uint64("whole.seeds", 0, "the number of seeds; 0: the default of the test")
	verbose = flag.Bool("whole.log", false, "print the faults, and the logs of nodes and gateway")
	until   = flag.String("whole.until", "", "stop at the first violation of the rule with this name")
	named   = flag.Bool("whole.named", false, "run each seed with a named machine, and only so")
)

// namedEvery selects the seeds that also run with a named machine: its multiples.
const namedEvery = 6

// shortSeeds limits the default number of seeds with -short, which make race sets. Some scenarios
// differ between odd and even seeds.
const shortSeeds = 2

func TestSeeds(t *testing.T) {
	s, every := newSeries(t, 10), uint64(namedEvery)
	if testing.Short() {
		every = shortSeeds
	}
	for seed := range s.all() {
		if !*named {
			s.run(fmt.Sprint(seed), "whole", seed, RunSeed)
		}
		if *named || seed%every == 0 && !s.isCaught {
			s.run(fmt.Sprint(seed, "-named"), "whole NAMED=1", seed, RunNamedSeed)
		}
	}
	s.report()
	for rule, judged := range s.judged {
		if len(judged) == 0 && !testing.Short() {
			t.Errorf("rule %s has judged nothing", rule)
		}
	}
}

type runner func(*testing.T, uint64, slog.Handler) Result

// series runs the seeds that the flags select, and sums their results.
type series struct {
	t        *testing.T
	seeds    uint64 // how many to run
	begun    uint64
	isCaught bool // a seed has broken the rule of -whole.until
	faults   map[string]int
	judged   map[string]map[string]int // by rule and kind
}

func newSeries(t *testing.T, defaultSeeds uint64) *series {
	if testing.Short() {
		defaultSeeds = min(defaultSeeds, shortSeeds)
	}
	return &series{
		t: t, seeds: cmp.Or(*seeds, defaultSeeds),
		faults: map[string]int{}, judged: map[string]map[string]int{},
	}
}

// runSeeds runs and reports a whole series. target is the make target that repeats a seed.
func runSeeds(t *testing.T, target string, defaultSeeds uint64, run runner) *series {
	s := newSeries(t, defaultSeeds)
	s.runAll(target, run)
	return s
}

func (s *series) runAll(target string, run runner) {
	for seed := range s.all() {
		s.run(fmt.Sprint(seed), target, seed, run)
	}
	s.report()
}

func (s *series) all() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for s.begun < s.seeds && !s.isCaught {
			if s.begun++; !yield(*first + s.begun - 1) {
				return
			}
		}
	}
}

// run runs one seed as a subtest.
func (s *series) run(name, target string, seed uint64, run runner) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	s.t.Run(name, func(t *testing.T) {
		var result Result
		defer func() { // also after t.Fatal
			if t.Failed() || *verbose {
				t.Logf("%sagain: make %s SEED=%d SEEDS=1", result.Story, target, seed)
			}
		}()
		result = run(t, seed, log)
		s.judge(t, result)
	})
}

// judge adds a result to the sums, and fails t for each broken rule.
func (s *series) judge(t *testing.T, result Result) {
	add(s.faults, result.Faults)
	for _, v := range result.Verdicts {
		if s.judged[v.Rule] == nil {
			s.judged[v.Rule] = map[string]int{}
		}
		add(s.judged[v.Rule], v.Judged)
		if v.Err() != nil {
			s.fail(t, v.Rule, v.Err().Error())
		}
	}
}

// fail reports a broken rule. plugins/sim/mutants reads the line that begins with "caught".
func (s *series) fail(t *testing.T, rule, violation string) {
	t.Errorf("rule %s: %s", rule, violation)
	if rule == *until && !s.isCaught {
		s.isCaught = true
		fmt.Printf("caught by rule %s after %d seeds\n", rule, s.begun)
	}
}

func (s *series) report() {
	fmt.Printf("%d seeds from %d on\n", s.seeds, *first)
	if len(s.faults) > 0 {
		fmt.Printf("faults: %s\n", listed(s.faults))
	}
	for _, rule := range slices.Sorted(maps.Keys(s.judged)) {
		fmt.Printf("rule %s: %s\n", rule, listed(s.judged[rule]))
	}
}

// require fails the test for each kind that no rule has judged, unless it ran fewer than minSeeds
// or with -short.
func (s *series) require(minSeeds uint64, kinds ...string) {
	judged := map[string]int{}
	for _, counts := range s.judged {
		add(judged, counts)
	}
	for _, kind := range kinds {
		if judged[kind] == 0 && s.seeds >= minSeeds && !testing.Short() {
			s.t.Errorf("no %s were judged", kind)
		}
	}
}

func listed(counts map[string]int) string { return rules.Verdict{Judged: counts}.Summary() }

func add(sums, counts map[string]int) {
	for name, n := range counts {
		sums[name] += n
	}
}
