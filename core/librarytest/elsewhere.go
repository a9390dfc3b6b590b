package librarytest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// reportVariable is set in the second process, to the file for its report.
const reportVariable = "LIBRARYTEST_REPORT"

// The second process has a zone that few hosts have, and limited time.
const (
	otherZone, otherOffset = "Pacific/Chatham", 45900 // seconds east of UTC
	otherTime              = 5 * time.Minute
)

// checkElsewhere compares the outcomes with those in a process with another zone, locale and clock.
func checkElsewhere(s Subject, calls []call) error {
	if s.Args == nil {
		return fmt.Errorf("%w: there are no Args for a second process", ErrNotApplicable)
	}
	lines, err := runAgain(s.Args, "TZ="+otherZone, "LC_ALL=tr_TR")
	if err != nil {
		return fmt.Errorf("the second process: %w", err)
	}
	if len(lines) != len(calls) {
		return fmt.Errorf("the second process has made %d calls, want %d", len(lines), len(calls))
	}
	for i, c := range calls {
		if here := c.run(); lineOf(here) != lines[i] {
			_, there, _ := strings.Cut(lines[i], " ")
			return fmt.Errorf("%v gives %v, but %s in the year 2000 and with TZ=%s", c, here, there,
				otherZone)
		}
	}
	return nil
}

// exitError is the error of a process that has failed.
type exitError struct {
	err    error
	output string
}

func (e *exitError) Error() string { return fmt.Sprintf("%v: %.2000s", e.err, e.output) }
func (e *exitError) Unwrap() error { return e.err }

// runAgain starts this program again with further variables, and returns the lines of its report.
func runAgain(args []string, variables ...string) ([]string, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	file, err := os.CreateTemp("", "librarytest-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	ctx, cancel := context.WithTimeout(context.Background(), otherTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Args[0] = os.Args[0] // a program may choose its commands by its name
	cmd.Env = append(append(os.Environ(), reportVariable+"="+file.Name()), variables...)
	if out, err := cmd.CombinedOutput(); err != nil && cmd.ProcessState == nil {
		return nil, err // it has not started
	} else if err != nil {
		return nil, &exitError{err, string(out)}
	}
	text, err := os.ReadFile(file.Name())
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), err
}

// report writes the report of the second process to a file.
func report(t *testing.T, s Subject, file string) {
	calls, err := smallCalls(s.Library)
	if err != nil {
		t.Fatal(err)
	}
	var text string
	if os.Getenv(parallelVariable) != "" {
		text = reportParallel(s.Library, calls)
	} else {
		text = reportElsewhere(t, calls)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// reportElsewhere returns a line for each call.
func reportElsewhere(t *testing.T, calls []call) string {
	time.Local = time.FixedZone(otherZone, otherOffset) // the host may lack the rules of zones
	var b strings.Builder
	synctest.Test(t, func(*testing.T) {
		for _, c := range calls {
			b.WriteString(lineOf(c.run()) + "\n")
		}
	})
	return b.String()
}

// lineOf returns a hash of an outcome, and its beginning. The text of a panic does not count.
func lineOf(o outcome) string {
	o = o.withoutPanicText()
	return fmt.Sprintf("%x %v", sha256.Sum256([]byte(o.results+o.err)), o)
}

// withoutPanicText returns o without the text of its panic, which no script gets.
func (o outcome) withoutPanicText() outcome {
	o.panic = o.panic[:min(len(o.panic), len("panic"))]
	return o
}
