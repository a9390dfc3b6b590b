package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The reasons why a mutant does not count as caught.
var (
	errStale    = errors.New("STALE: its source is not there exactly once")
	errCompile  = errors.New("DOES NOT COMPILE")
	errNoTest   = errors.New("ITS TEST DID NOT RUN")
	errSurvived = errors.New("SURVIVED")
	errControl  = errors.New("ITS TEST FAILS WITHOUT IT")
	errKilled   = errors.New("KILLED")
	errLate     = errors.New("NOT CAUGHT IN TIME")
	errBudget   = errors.New("NOT REACHED WITHIN THE BUDGET")
)

// failure describes how a test noticed a fault.
type failure struct {
	by     string // a test, a rule, or "assertion"
	seeds  int    // how many seeds it took; the maximum if the test does not say
	output string // the last lines
}

func (f failure) String() string { return "caught by " + f.by }

// test returns the name of the test that must notice the mutant.
func (m *Mutant) test() string {
	if m.Parts != "" {
		return "TestSeeds"
	}
	return cmp.Or(m.Test, "TestUntilCaught")
}

// arguments returns the flags of the test binary.
func (m *Mutant) arguments(seeds int) []string {
	args := []string{"-test.v", "-test.run", "^" + strings.ReplaceAll(m.test(), "/", "$/^") + "$"}
	n := strconv.Itoa(seeds)
	switch {
	case m.Parts != "":
		return append(args, "-whole.only", m.Parts, "-whole.seeds", n, "-whole.until", m.Rule)
	case m.Test == "":
		return append(args, "-sim.until", n, "-sim.rule", m.Violates)
	}
	return append(args, "-test.failfast")
}

var (
	caughtLine = regexp.MustCompile(`caught by (.* after (\d+) seeds?)`)
	runLine    = regexp.MustCompile(`(?m)^run \d+$`) // precedes each seed of TestUntilCaught
	crashLine  = regexp.MustCompile(`(?m)^(panic|fatal error): `)
	memoryLine = regexp.MustCompile(`(?m)^fatal error: .*(out of memory|cannot allocate memory)`)
)

// judge reads the output of a test binary that has ended by itself, with at most so many seeds.
func (m *Mutant) judge(out string, hasFailed bool, seeds int) (failure, error) {
	test, tail := m.test(), lastLines(out)
	needsRule := m.Rule != "" || m.Violates != ""
	isSeeded := needsRule || m.Parts != "" || m.Test == ""
	switch caught := caughtLine.FindStringSubmatch(out); {
	case !strings.Contains(out, "=== RUN   "+test+"\n"),
		strings.Contains(out, "--- SKIP: "+test+" "):
		return failure{}, fmt.Errorf("%w\n%s", errNoTest, tail)
	case !hasFailed:
		return failure{}, errSurvived
	case memoryLine.MatchString(out):
		return failure{}, fmt.Errorf("%w: out of memory", errKilled)
	case isSeeded && caught != nil:
		n, err := strconv.Atoi(caught[2])
		return failure{caught[1], n, tail}, err
	case !needsRule && crashLine.MatchString(out):
		runs := len(runLine.FindAllString(out, -1))
		return failure{"a panic in " + test, cmp.Or(runs, seeds), tail}, nil
	case !isSeeded:
		return failure{test, seeds, tail}, nil
	}
	return failure{}, fmt.Errorf("%w, and the test failed for another reason\n%s", errSurvived, tail)
}

// lastLines returns the end of an output, indented.
func lastLines(out string) string {
	const most = 12
	lines := slices.Collect(strings.Lines(strings.TrimSpace(out) + "\n"))
	return "\t" + strings.Join(lines[max(len(lines)-most, 0):], "\t")
}
