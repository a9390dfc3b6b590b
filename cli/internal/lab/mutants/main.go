// Command mutants tests the checkers and tests: it introduces one fault at a time into production
// code, and runs the test or the seeds that must notice it.
//
//	go run ./cli/internal/lab/mutants                      every mutant
//	go run ./cli/internal/lab/mutants -run 'commit'        those whose name matches
//	go run ./cli/internal/lab/mutants -package 'lab/whole' those whose test is in a matching package
//	go run ./cli/internal/lab/mutants -compile             only check that they compile
//	go run ./cli/internal/lab/mutants -ci -budget 75s      those of changed files, and ten others
//
// A mutant replaces an exact piece of source. The compiler gets the changed files as an overlay, so
// the working tree stays as it is. One test binary per package contains all chosen mutants, and an
// environment variable selects one. A mutant is caught if its test fails with it and passes without
// it. The exit code is 1 if a mutant is not caught; see isExcused for the exceptions with -ci.
//
// Run the command at the root of the module. Read next: the lists in consensus.go and the other
// files, then overlay.go, runner.go and package plugins/server/sim.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"
)

// Mutant is a fault in production code.
type Mutant struct {
	Name string // the wrong behaviour, as a sentence
	File string // relative to the root of the module
	Old  string // source that the file contains exactly once
	New  string // its replacement
	// Test is the test of Package that must fail. If it is empty, simulated clusters run until a
	// checker reports a violation.
	Test    string
	Package string // default: plugins/server/sim
	// Rule, if set, names the checker of cli/internal/lab/rules that must report a violation. Whole
	// nodes run until it does.
	Rule string
	// Parts, if set, lists the parts of the harness of whole nodes that the seeds use, separated by
	// commas. Without a Rule, any violation counts. Test and Package are not used.
	Parts string
	// Violates, if set, is the rule that a simulated cluster must violate: one of Package, or else
	// one with application.lua, timers.lua or routes.lua.
	Violates string
	// With is a second change, in another file, for a rule that is checked in two places. Only its
	// File, Old and New are used.
	With *Mutant
}

// lists holds all mutants, by the part of the system that they break.
var lists = [][]Mutant{
	damage, alarms,
	web,
	functions, providers,
	space, fullNodes,
	rosters, healing, departures,
	reads,
	consensus, progress, places, records, storage, service, machine, scenarios, language, flipped(),
	requests, health, streams, rules, applications, machines,
	backups, archives, undos, deploys,
	tables,
	goCommands,
	operators, leading,
	settings, levels, tasks,
	nodeShares,
	routesPort,
	libraries,
	timeZones,
	advice,
	timers,
	deliveries,
	promises,
	platform, gate,
}

// wholeNodes is the package that runs whole nodes in virtual time.
const wholeNodes = "cli/internal/lab/whole"

// behaviour is the package with the tests of a whole Lua machine.
const behaviour = "scripting/internal/behaviour"

// options are the flags of the command.
type options struct {
	names, packages string // regular expressions
	seeds           int
	limit, budget   time.Duration
	compileOnly, ci bool
}

func main() {
	var o options
	flag.StringVar(&o.names, "run", "", "only the mutants whose name matches this regular expression")
	flag.StringVar(&o.packages, "package", "", "only those whose test is in a package that matches")
	flag.IntVar(&o.seeds, "seeds", 100, "the maximum number of seeds for a mutant")
	flag.DurationVar(&o.limit, "limit", 10*time.Minute, "the processor time for one run of a test")
	flag.DurationVar(&o.budget, "budget", 0, "stop after so much processor time or real time")
	flag.BoolVar(&o.compileOnly, "compile", false, "compile the mutants and run no tests")
	flag.BoolVar(&o.ci, "ci", false, "run the mutants of recently changed files, and some others")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	mutants, err := matching(slices.Concat(lists...), o.names, o.packages)
	if err != nil {
		return err
	}
	if o.compileOnly {
		return compile(mutants)
	}
	if o.ci {
		if mutants, err = selectForCI(mutants, time.Now()); err != nil {
			return err
		}
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return newRunner(o, dir, mutants).report(mutants)
}

// matching returns the mutants whose name and test package match the regular expressions.
func matching(all []Mutant, names, packages string) ([]Mutant, error) {
	name, nameErr := regexp.Compile(names)
	folder, folderErr := regexp.Compile(packages)
	if err := errors.Join(nameErr, folderErr); err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(slices.Clone(all), func(m Mutant) bool {
		return !name.MatchString(m.Name) || !folder.MatchString(m.folder())
	})
	if len(all) == 0 {
		return nil, fmt.Errorf("no mutant matches the name %q and the package %q", names, packages)
	}
	return all, nil
}

// folder returns the folder of the package whose tests must fail.
func (m *Mutant) folder() string {
	if m.Parts != "" {
		return wholeNodes
	}
	return cmp.Or(m.Package, "plugins/server/sim")
}
