package whole_test

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

var (
	first   = flag.Uint64("whole.first", 1, "the first seed")
	seeds   = flag.Uint64("whole.seeds", 5, "the number of seeds")
	with    = flag.String("whole.with", "", "parts that every seed has")
	without = flag.String("whole.without", "", "parts that no seed has")
	only    = flag.String("whole.only", "", "parts or presets that every seed has, and no others")
	verbose = flag.Bool("whole.log", false, "print the story, and the logs of nodes and gateway")
	shrinks = flag.Bool("whole.shrink", true, "run a failed seed again without each of its parts")
	until   = flag.String("whole.until", "-",
		"stop at the first violation of the rule with this name; empty: of any rule")
)

// enoughVerdicts is the number of verdicts after which a rule must have judged something.
const enoughVerdicts = 30

// TestSeeds runs the seeds that the flags select.
func TestSeeds(t *testing.T) {
	if *seeds == 0 {
		t.Fatal("-whole.seeds must be positive")
	}
	s := series{
		struck: map[string]int{}, judged: map[string]map[string]int{}, verdicts: map[string]int{},
	}
	for ; s.count < *seeds && !s.isCaught; s.count++ {
		seed := *first + s.count
		t.Run(fmt.Sprint(seed), func(t *testing.T) { s.run(t, seed) })
	}
	fmt.Printf("%d seeds from %d on\nstrikes: %s\n", s.count, *first, listed(s.struck))
	for _, rule := range slices.Sorted(maps.Keys(s.judged)) {
		fmt.Printf("rule %s: %s\n", rule, listed(s.judged[rule]))
		if len(s.judged[rule]) == 0 && s.verdicts[rule] >= enoughVerdicts {
			t.Errorf("rule %s has judged nothing in %d verdicts", rule, s.verdicts[rule])
		}
	}
}

// selectionOf returns what the flags with these names select.
func selectionOf(with, without, only string) whole.Selection {
	s := whole.Selection{With: expand(with), Without: expand(without)}
	for _, name := range expand(only) {
		if s.Only == nil {
			s.Only = []string{}
		}
		name, isOptional := strings.CutSuffix(name, "?")
		switch {
		case slices.Contains(s.Without, name):
		case isOptional:
			s.Only = append(s.Only, name)
		default:
			s.With = append(s.With, name)
		}
	}
	return s
}

// expand returns the parts of a list with commas, which may have presets.
func expand(list string) (names []string) {
	for name := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		if parts, ok := presets[name]; ok {
			names = append(names, expand(parts)...)
		} else {
			names = append(names, name)
		}
	}
	return names
}

// series sums the results of seeds.
type series struct {
	count    uint64
	isCaught bool // a seed has broken the rule of -whole.until
	struck   map[string]int
	judged   map[string]map[string]int // by rule and kind
	verdicts map[string]int            // by rule
}

func (s *series) run(t *testing.T, seed uint64) {
	plan, err := whole.Draw(seed, catalog(), selectionOf(*with, *without, *only))
	if err != nil {
		t.Fatal(err)
	}
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	result := whole.RunSeed(t, plan, log)
	add(s.struck, result.Struck)
	for _, v := range result.Verdicts {
		if s.judged[v.Rule] == nil {
			s.judged[v.Rule] = map[string]int{}
		}
		add(s.judged[v.Rule], v.Judged)
		s.verdicts[v.Rule]++
	}
	broken := brokenRules(result)
	for _, v := range broken {
		t.Errorf("rule %s: %v", v.Rule, v.Err())
		if (*until == "" || *until == v.Rule) && !s.isCaught { // cli/internal/lab/mutants reads the line
			s.isCaught = true
			fmt.Printf("caught by rule %s after %d seeds\n", v.Rule, s.count+1)
		}
	}
	if len(broken) > 0 || *verbose {
		t.Logf("\n%sagain: %s", result.Story, command(plan))
	}
	if len(broken) > 0 && *shrinks && *until == "-" && !testing.Short() { // slow with -race
		rule := broken[0].Rule
		t.Logf("smallest for rule %s: %s", rule, command(shrink(t, catalog, plan, rule)))
	}
}

// brokenRules returns the verdicts with violations.
func brokenRules(r whole.Result) []rules.Verdict {
	isKept := func(v rules.Verdict) bool { return v.Err() == nil }
	return slices.DeleteFunc(slices.Clone(r.Verdicts), isKept)
}

// shrinkRuns is how often a smaller plan is tried, since two runs of a seed differ in details.
const shrinkRuns = 2

// shrink takes each part out of a plan without which a rule is still broken.
func shrink(t *testing.T, catalog func() []whole.Part, p whole.Plan, rule string) whole.Plan {
	for _, name := range slices.Backward(p.Names()) {
		s := whole.Selection{Only: []string{}}
		s.With = slices.DeleteFunc(p.Names(), func(other string) bool { return other == name })
		for range shrinkRuns {
			smaller, err := whole.Draw(p.Seed, catalog(), s)
			if err != nil || smaller.Has(name) {
				break // another part requires it
			}
			broken := brokenRules(whole.RunSeed(t, smaller, nil))
			if slices.ContainsFunc(broken, func(v rules.Verdict) bool { return v.Rule == rule }) {
				p = smaller
				break
			}
		}
	}
	return p
}

// command returns the command line that repeats a plan.
func command(p whole.Plan) string {
	return fmt.Sprintf("make whole SEED=%d SEEDS=1 ONLY=%s", p.Seed, strings.Join(p.Names(), ","))
}

func listed(counts map[string]int) string { return rules.Verdict{Judged: counts}.Summary() }

func add(sums, counts map[string]int) {
	for name, n := range counts {
		sums[name] += n
	}
}
