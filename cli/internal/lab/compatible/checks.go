package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// completion is the check that fails if a program crashes, hangs or cannot start.
const completion = "runs to its end"

// maxDetail is the number of lines that are kept of the explanation of a check.
const maxDetail = 30

// reported matches a check. Indented lines after it explain it.
var reported = regexp.MustCompile(`^(ok|not ok) (?:\d+ )?- (.*?)(?: # (SKIP|exit) (.*))?$`)

// check is the outcome of a command, a line of a script, or a test.
type check struct {
	failed  bool
	exit    string // the exit code of a command of a guide
	leftOut string // the reason why it did not run
	detail  []string
}

// checks has the checks of a run by name. A script reports only the lines that fail, and its end.
type checks map[string]*check

// parseChecks reads the output of a run, which has ended with err.
func parseChecks(output string, err error) checks {
	all, last := checks{}, &check{}
	lines := strings.Split(strings.TrimSpace(output), "\n")
	for _, line := range lines {
		found := reported.FindStringSubmatch(line)
		if found == nil {
			if strings.HasPrefix(line, "  ") && len(last.detail) < maxDetail {
				last.detail = append(last.detail, line)
			}
			continue
		}
		last = &check{failed: found[1] != "ok"}
		switch found[3] {
		case "SKIP":
			last.leftOut = found[4]
		case "exit":
			last.exit = found[4]
		}
		if earlier := all[found[2]]; earlier == nil || !earlier.failed { // two tests of one name
			all[found[2]] = last
		}
	}
	if err != nil {
		tail := lines[max(0, len(lines)-maxDetail):]
		all[completion] = &check{failed: true, detail: append(tail, err.Error())}
	}
	return all
}

// names returns the sorted names of the checks that meet a condition.
func (c checks) names(meets func(*check) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c)), func(name string) bool {
		return !meets(c[name])
	})
}

func (c *check) hasFailed() bool { return c != nil && c.failed }
func (c *check) hasPassed() bool { return !c.failed && c.leftOut == "" }
func (c *check) hasExit() bool   { return c != nil && c.exit != "" }

// differences returns the explanation of each check that has failed, or has another exit code than
// on the release, by name. Nothing is compared unless the release has run to its end.
func differences(got, released checks) map[string]string {
	found := map[string]string{}
	if c := released[completion]; c.hasFailed() {
		found[completion] = "  on the release:\n" + strings.Join(c.detail, "\n")
	}
	for name, c := range got {
		was, detail := released[name], strings.Join(c.detail, "\n")
		switch {
		case c.hasExit() && was.hasExit() && c.exit != was.exit:
			found[name] = fmt.Sprintf("  got exit code %s, want %s\n%s", c.exit, was.exit, detail)
		case c.failed:
			found[name] = detail
		}
	}
	return found
}
