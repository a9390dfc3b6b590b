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
// the release passes the check in one of them. It then fails the run, unless package allowed
// accepts it. A program must run to its end on both sides.
//
// A program runs on the release only if a check has failed that may not differ, or if an exit code
// is not the one that exits.txt has recorded.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compatible/allowed"
)

const allowedFile = ".ci/compatible-allowed"

// options are the flags.
type options struct {
	work, commit, checkout, only string
	jobs                         int
	verbose, record              bool
}

func main() {
	var o options
	flag.StringVar(&o.work, "work", "", "the `directory` that .ci/compatible has prepared")
	flag.StringVar(&o.commit, "commit", "", "the full `hash` of the release")
	flag.StringVar(&o.checkout, "checkout", "", "the `directory` with the changelog and the lists")
	flag.StringVar(&o.only, "run", "", "run only the programs that match a `regexp`")
	flag.IntVar(&o.jobs, "jobs", 4, "the `number` of programs that run side by side")
	flag.BoolVar(&o.verbose, "v", false, "list each program, and the tests that are left out")
	flag.BoolVar(&o.record, "record", false, "only record the exit codes of the release's guides")
	flag.Parse()
	if err := run(context.Background(), o); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	programs, err := findPrograms(ctx, o.work)
	if err != nil {
		return err
	}
	file := filepath.Join(o.checkout, exitsFile)
	if o.record {
		return record(programs, file, o)
	}
	only, errOnly := regexp.Compile(o.only)
	list, errList := allowed.Read(o.checkout, allowedFile, filepath.Join(o.work, source))
	text, errText := os.ReadFile(file)
	if err := errors.Join(errOnly, errList, errText); err != nil {
		return err
	}
	recorded := parseExits(string(text), o.commit)
	if recorded == nil {
		fmt.Println("each guide also runs on the release, until make compatible RECORD=1 has run")
	}
	programs, list = choose(only, programs, list)
	wanted := slices.Clone(parts)
	if o.only != "" && len(programs) > 0 {
		wanted = slices.DeleteFunc(wanted, func(part string) bool {
			return !slices.ContainsFunc(programs, func(p program) bool { return p.part == part })
		})
	}
	return summarize(os.Stdout, wanted, judgeAll(programs, list, recorded, o), list)
}

// choose drops the programs that do not match, and their entries.
func choose(only *regexp.Regexp, all []program, list allowed.List) ([]program, allowed.List) {
	var chosen []program
	for _, p := range all {
		if only.MatchString(p.id()) {
			chosen = append(chosen, p)
			continue
		}
		list = slices.DeleteFunc(list, func(e string) bool { return strings.HasPrefix(e, p.idOf("")) })
	}
	return chosen, list
}

// judgeAll judges the programs side by side, and prints each verdict.
func judgeAll(programs []program, list allowed.List, recorded exits, o options) []verdict {
	for _, p := range programs {
		p.reserve()
	}
	verdicts := make([]verdict, len(programs))
	each(programs, o.jobs, func(i int, p program) {
		verdicts[i] = judge(p, list, recorded)
		p.release()
		fmt.Print(verdicts[i].describe(o.verbose))
	})
	return verdicts
}

// each calls do for the programs, with at most so many jobs at a time.
func each(programs []program, jobs int, do func(int, program)) {
	slots := make(chan struct{}, jobs)
	var running sync.WaitGroup
	for i, p := range programs {
		slots <- struct{}{}
		running.Go(func() { // ended by the time limit of the program's runs
			do(i, p)
			<-slots
		})
	}
	running.Wait()
}
