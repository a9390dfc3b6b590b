// Compatible runs the programs of a release on new code: its guides, its end-to-end scripts, and
// those tests of its two packages that use only the public API. Start it with .ci/compatible,
// which builds both sides and provides the namespaces.
//
// A program reports checks, as lines of the Test Anything Protocol. Package e2e runs the guides and
// scripts, and compares their output by package wording. public.py and public.mjs select and run
// the tests of the packages.
//
// A difference is a check that fails on the new code, or a command of a guide whose exit codes
// differ. It counts if it occurs in each of three attempts, so that a busy host causes none, and if
// the release passes the check in one of them. It then fails the run, unless the file of allowed
// differences lists it. A program must run to its end on both sides.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
)

// options are the flags.
type options struct {
	work, commit, allowed, only string
	jobs                        int
	verbose                     bool
}

func main() {
	var o options
	flag.StringVar(&o.work, "work", "", "the `directory` that .ci/compatible has prepared")
	flag.StringVar(&o.commit, "commit", "", "the full `hash` of the release")
	flag.StringVar(&o.allowed, "allowed", "", "the `file` of allowed differences")
	flag.StringVar(&o.only, "run", "", "run only the programs that match a `regexp`")
	flag.IntVar(&o.jobs, "jobs", 4, "the `number` of programs that run side by side")
	flag.BoolVar(&o.verbose, "v", false, "list each program, and the tests that are left out")
	flag.Parse()
	if err := run(context.Background(), o); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(o.allowed)
	if err != nil {
		return err
	}
	allowed, err := parseAllowed(string(text), o.commit)
	if err != nil {
		return fmt.Errorf("%s: %w", o.allowed, err)
	}
	programs, err := findPrograms(ctx, o.work)
	if err != nil {
		return err
	}
	problems := allowed.checkPrograms(programs)
	programs = slices.DeleteFunc(programs, func(p program) bool { return !only.MatchString(p.id()) })
	for _, p := range programs {
		p.reserve()
	}
	wanted := slices.Clone(parts)
	if o.only != "" && len(programs) > 0 {
		wanted = slices.DeleteFunc(wanted, func(part string) bool {
			return !slices.ContainsFunc(programs, func(p program) bool { return p.part == part })
		})
	}
	return errors.Join(problems, summarize(os.Stdout, wanted, judgeAll(programs, allowed, o)))
}

// judgeAll judges the programs side by side, and prints each verdict.
func judgeAll(programs []program, allowed allowances, o options) []verdict {
	verdicts, slots := make([]verdict, len(programs)), make(chan struct{}, o.jobs)
	var running sync.WaitGroup
	for i, p := range programs {
		slots <- struct{}{}
		running.Go(func() { // ended by the time limit of the program's runs
			verdicts[i] = judge(p, allowed[p.id()])
			p.release()
			fmt.Print(verdicts[i].describe(o.verbose))
			<-slots
		})
	}
	running.Wait()
	return verdicts
}
