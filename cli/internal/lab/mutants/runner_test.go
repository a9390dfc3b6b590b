package main

import (
	"errors"
	"testing"
	"time"
)

// small has a function of each form that the dispatch has to call.
const small = `package small

const limit = 1

var initial = start()

func start() int { return 7 }

func add(a, b int) int { return a + b }

type list[T any] struct{ items []T }

func (l *list[T]) push(_ int, items ...T) { l.items = append(l.items, items...) }

func (list[T]) name(bool, ...int) (s string) {
	s, ok := "list", true
	_ = ok
	return
}

func zero[T any]() any { return *new(T) }

func rescue(has *bool) { *has = recover() != nil }
`

const smallTests = `package small

import (
	"os"
	"testing"
)

func TestAll(t *testing.T) {
	var l list[int]
	l.push(0, 1, 2)
	if add(2, 1) != 3 || limit != 1 || initial != 7 || len(l.items) != 2 ||
		l.name(true) != "list" || zero[int]() != 0 {
		t.Fail()
	}
}

func TestRescue(t *testing.T) {
	defer rescue(new(bool))
	panic("rescued")
}

func TestBroken(t *testing.T) { t.Fail() }

func TestSkipped(t *testing.T) { t.Skip() }

func TestKilled(t *testing.T) {
	if add(2, 1) != 3 {
		self, _ := os.FindProcess(os.Getpid())
		self.Kill()
	}
}

func TestEndless(t *testing.T) {
	for add(2, 1) != 3 {
	}
}
`

// TestRunnerCountsOnlyRealCatches builds and runs the mutants of a small module.
func TestRunnerCountsOnlyRealCatches(t *testing.T) {
	writeFiles(t, map[string]string{
		"go.mod": "module small\n\ngo 1.26\n", "small.go": small, "small_test.go": smallTests,
	})
	cases := []struct {
		name, old, new, test string
		isSwitched           bool
		want                 error
	}{
		{"function", "a + b", "a - b", "TestAll", true, nil},
		{"equivalent", "a + b", "b + a", "TestAll", true, errSurvived},
		{"initializer", "return 7", "return 8", "TestAll", true, nil},
		{"variadic", "items...)", "items[0])", "TestAll", true, nil},
		{"no names", `"list", true`, `"set", true`, "TestAll", true, nil},
		{"named result", "_ = ok", "_ = !ok", "TestAll", true, errSurvived},
		{"generic", "*new(T)", "new(T)", "TestAll", true, nil},
		{"constant", "limit = 1", "limit = 2", "TestAll", false, nil},
		{"recover", "() != nil", "() == nil", "TestRescue", false, errSurvived},
		{"signature", "(a, b int)", "(a, b any)", "TestAll", false, errCompile},
		{"stale", "a * b", "a", "TestAll", false, errStale},
		{"broken test", "a + b", "a", "TestBroken", true, errControl},
		{"no test", "a + b", "a", "TestAl", true, errNoTest},
		{"no subtest", "a + b", "a", "TestAll/none", true, errNoTest},
		{"skipped", "a + b", "a", "TestSkipped", true, errNoTest},
		{"killed", "a + b", "a", "TestKilled", true, errKilled},
		{"endless", "a + b", "a", "TestEndless", true, errLate},
	}
	var mutants []Mutant
	for _, c := range cases {
		mutants = append(mutants, Mutant{
			Name: c.name, File: "small.go", Old: c.old, New: c.new, Test: c.test, Package: ".",
		})
	}
	r := newRunner(options{seeds: 1, limit: time.Second}, t.TempDir(), mutants)
	for i, c := range cases {
		_, err := r.catch(&mutants[i])
		if !errors.Is(err, c.want) || r.switched[c.name] != c.isSwitched {
			t.Errorf("%s: got %v and switched %t, want %v and %t", c.name, err, r.switched[c.name],
				c.want, c.isSwitched)
		}
	}
	if len(r.binaries) != 1 {
		t.Errorf("got %d shared binaries, want 1", len(r.binaries))
	}
	r.ci = true
	if r.report(mutants[:1]) != nil || r.report(mutants[:2]) == nil {
		t.Error("the report does not fail exactly if there is a survivor")
	}
	r.budget = r.spent
	if err := r.report(mutants[:2]); err != nil {
		t.Errorf("beyond the budget: %v", err)
	}
}

func TestBudgetEndsACommandAndStartsNoOther(t *testing.T) {
	r := newRunner(options{budget: 50 * time.Millisecond}, t.TempDir(), nil)
	for _, seconds := range []string{"60", "0"} {
		if _, _, err := r.execute(".", time.Minute, nil, "sleep", seconds); !errors.Is(err, errBudget) {
			t.Errorf("sleep %s: got %v, want %v", seconds, err, errBudget)
		}
	}
}

// TestLimitOfAChildIsNoFailure has a program that fails because the limit ends its child, as go
// does with a compiler.
func TestLimitOfAChildIsNoFailure(t *testing.T) {
	r := newRunner(options{}, t.TempDir(), nil)
	_, hasFailed, err := r.execute(".", time.Second, nil, "sh", "-c", "(while :; do :; done); exit 1")
	if hasFailed || !errors.Is(err, errLate) {
		t.Errorf("got failed %t and %v, want %v", hasFailed, err, errLate)
	}
}
