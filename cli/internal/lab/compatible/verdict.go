package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compatible/allowed"
)

// graces has an element for each attempt: how long a command is repeated until it prints what the
// release has printed. After that, its output is compared without the wording.
var graces = [...]time.Duration{15 * time.Second, 45 * time.Second, 45 * time.Second}

// verdict is the result of all attempts of a program.
type verdict struct {
	program
	passed   int               // checks
	differ   map[string]string // in every attempt, and not allowed; with the explanation
	allowed  []string          // entries that have matched
	stale    []string          // entries that have not
	unsteady []string          // differed in some attempts only; with the explanation
	unfit    []string          // fail on the release too, in every attempt
	leftOut  []string          // with the reason
	took     time.Duration
}

// judge runs a program until it differs by exactly the allowed checks, or the attempts are used up.
func judge(p program, list allowed.List, recorded exits) verdict {
	v, began := verdict{program: p}, time.Now()
	for _, entry := range list {
		if name, ok := strings.CutPrefix(entry, p.idOf("")); ok {
			v.stale = append(v.stale, name)
		}
	}
	var only []string
	for i, grace := range graces {
		a := attempt{grace: grace, isRepeated: i > 0, only: only}
		got, released := p.runBoth(a, list, recorded)
		found := differences(got, released)
		v.noteAllowed(found)
		v.passed = max(v.passed, len(got.names((*check).hasPassed)))
		if i == 0 {
			v.differ = found
			v.noteCoverage(got, released)
		}
		v.unfit = slices.DeleteFunc(v.unfit, func(name string) bool {
			return name == completion || !released[name].hasFailed()
		})
		v.keepRepeated(found)
		only = append(slices.Collect(maps.Keys(v.differ)), v.stale...)
		if len(only) == 0 {
			break
		}
		if slices.Contains(only, completion) {
			only = nil
		}
	}
	for _, name := range v.unfit {
		delete(v.differ, name)
	}
	v.took = time.Since(began)
	return v
}

// runBoth runs the program on the new code, and on the release as far as a comparison needs it.
func (p program) runBoth(a attempt, list allowed.List, recorded exits) (got, released checks) {
	got = p.run(newSide, a)
	if !got[completion].hasFailed() {
		a.only = slices.DeleteFunc(got.names((*check).hasFailed), func(name string) bool {
			return slices.Contains(list, p.idOf(name))
		})
		if len(a.only) == 0 && recorded.agree(p, got) {
			return got, nil
		}
	}
	return got, p.run(oldSide, a)
}

// noteAllowed takes the allowed checks out of found.
func (v *verdict) noteAllowed(found map[string]string) {
	for _, name := range slices.Concat(v.allowed, v.stale) {
		if _, differs := found[name]; differs && slices.Contains(v.stale, name) {
			v.allowed = append(v.allowed, name)
			v.stale = slices.DeleteFunc(v.stale, func(s string) bool { return s == name })
		}
		delete(found, name)
	}
}

func (v *verdict) noteCoverage(got, released checks) {
	v.unfit = released.names((*check).hasFailed)
	for _, name := range got.names(func(c *check) bool { return c.leftOut != "" }) {
		v.leftOut = append(v.leftOut, name+": "+got[name].leftOut)
	}
}

// keepRepeated keeps the differences that an attempt has found again. A run that has not reached
// its end clears no check. If that was the only difference, the next run's take its place.
func (v *verdict) keepRepeated(found map[string]string) {
	if _, isCutShort := found[completion]; isCutShort {
		return
	}
	_, wasCutShort := v.differ[completion]
	for _, name := range slices.Sorted(maps.Keys(v.differ)) {
		if _, again := found[name]; !again {
			v.unsteady = append(v.unsteady, name+"\n"+v.differ[name])
			delete(v.differ, name)
		}
	}
	if wasCutShort {
		maps.Copy(v.differ, found)
	}
}

// describe returns a line for each check that a reader should know of.
func (v verdict) describe(verbose bool) string {
	var text strings.Builder
	list := func(what string, names []string) {
		for _, name := range names {
			fmt.Fprintf(&text, "%s %s\n", what, v.idOf(name))
		}
	}
	if verbose {
		list("ran", []string{fmt.Sprintf("%d passed in %.0f s", v.passed, v.took.Seconds())})
		list("left out", v.leftOut)
	}
	list("fails on the release too:", v.unfit)
	list("passed when repeated:", v.unsteady)
	list("allowed:", v.allowed)
	for _, name := range slices.Sorted(maps.Keys(v.differ)) {
		list("DIFFERS:", []string{name + "\n" + v.differ[name]})
	}
	return text.String()
}

// summarize prints a line for each part, and returns an error for each reason to fail.
func summarize(w io.Writer, parts []string, verdicts []verdict, list allowed.List) (err error) {
	for _, part := range parts {
		var programs, passed, differ, excused, leftOut int
		for _, v := range verdicts {
			if v.part == part {
				programs, passed = programs+min(v.passed, 1), passed+v.passed
				differ, excused = differ+len(v.differ), excused+len(v.allowed)
				leftOut += len(v.leftOut) + len(v.unfit)
			}
		}
		fmt.Fprintf(w, "%-19s %2d programs, %3d checks passed, %d differ, %d allowed, %d left out\n",
			part, programs, passed, differ, excused, leftOut)
		if passed == 0 {
			err = errors.Join(err, fmt.Errorf("%s: no check has passed", part))
		}
	}
	var found []string
	for _, v := range verdicts {
		for _, name := range append(slices.Sorted(maps.Keys(v.differ)), v.allowed...) {
			found = append(found, v.idOf(name))
		}
	}
	return errors.Join(err, list.Check(found))
}
