// Package librarytest checks that a library meets the contract of core.Library. A library's own
// test is one call:
//
//	librarytest.Run(t, librarytest.Subject{Library: geo.V1, Hash: "5e0ea1d955123e78"})
//
// The checks call the examples of the library, and mutations of them: with arguments that are
// missing, of other types, damaged or large. They cannot prove that a function is pure, and they
// reach only the code that these calls reach. So give each branch an example.
package librarytest

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Subject is a library to be checked.
type Subject struct {
	Library core.Library

	// Hash is the hash of the version as it was released. While it is empty, the check Frozen does
	// not apply, and names the hash.
	Hash string

	// Args are the arguments with which this program, started again, verifies a check of the same
	// subject. Run sets them. Without them, the check Elsewhere does not apply, and Parallel runs in
	// this process, which a library that is not safe may end.
	Args []string
}

// Check tests one rule.
type Check struct {
	Name string
	Rule string // the sentence that is enforced
	run  func(Subject, []call) error
}

// ErrNotApplicable is returned by Verify if the Subject lacks what the check needs.
var ErrNotApplicable = errors.New("librarytest: the check does not apply to this library")

// Checks returns all checks.
func Checks() []Check {
	return []Check{
		{"Examples", "Each function has an example that succeeds.", checkExamples},
		{"Frozen", "The functions, examples, prices, results and messages of a version never change.",
			checkFrozen},
		{"AnyArguments", "Price and Call expect any number of arguments of any type, and Call appends " +
			"valid values.", checkAnyArguments},
		{"ReadOnly", "A function changes neither its arguments nor what dst holds.", checkReadOnly},
		{"Repeatable", "Price, results and error depend on the arguments alone.", checkRepeatable},
		{"Parallel", "Price and Call may run in several goroutines at once.", checkParallel},
		{"Elsewhere", "A function uses neither a clock nor its environment.", checkElsewhere},
		{"Price", "The price covers the time and the memory of a call.", checkPrice},
	}
}

// Run runs every check as a subtest, and skips those that do not apply. It runs the test again in
// other processes.
func Run(t *testing.T, s Subject) {
	if file := os.Getenv(reportVariable); file != "" {
		report(t, s, file)
		return
	}
	s.Args = []string{"-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"}
	for _, c := range Checks() {
		t.Run(c.Name, func(t *testing.T) {
			if err := s.Verify(c); errors.Is(err, ErrNotApplicable) {
				t.Skip("not checked:", err)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

// Verify runs one check. Its error names the rule and the call that breaks it. In a process that
// was started with Args, Verify reports to the first process and exits.
func (s Subject) Verify(c Check) error {
	if file := os.Getenv(reportVariable); file != "" {
		matchAll := func(string, string) (bool, error) { return true, nil }
		test := testing.InternalTest{Name: "Elsewhere", F: func(t *testing.T) { report(t, s, file) }}
		testing.Main(matchAll, []testing.InternalTest{test}, nil, nil) // only a test has another clock
	}
	calls, err := smallCalls(s.Library)
	if err == nil {
		err = c.run(s, calls)
	}
	if err != nil && !errors.Is(err, ErrNotApplicable) {
		return fmt.Errorf("%w\nthe rule: %s", quote.Brief(err), c.Rule)
	}
	return err
}
