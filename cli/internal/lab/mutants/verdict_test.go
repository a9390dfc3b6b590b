package main

import (
	"errors"
	"slices"
	"testing"
)

// TestVerdicts judges the output of test binaries that have failed within 100 seeds.
func TestVerdicts(t *testing.T) {
	const sim, whole = "=== RUN   TestUntilCaught\n", "=== RUN   TestSeeds\n"
	for _, c := range []struct {
		mutant Mutant
		out    string
		seeds  int
		want   error
	}{
		{Mutant{}, sim + "run 1\nrun 2\n caught by one leader after 2 seeds: host 1", 2, nil},
		{Mutant{}, sim + "run 1\npanic: entry 3 conflicts", 1, nil},
		{Mutant{}, sim + "run 1\nfatal error: runtime: out of memory", 0, errKilled},
		{Mutant{}, sim + "run 1\n--- FAIL: TestUntilCaught", 0, errSurvived},
		{Mutant{Violates: "r"}, sim + "panic: entry 3 conflicts", 0, errSurvived},
		{Mutant{Parts: "p"}, whole + "caught by rule r after 3 seeds", 3, nil},
		{Mutant{Parts: "p"}, whole + "panic: entry 3 conflicts", 100, nil},
		{Mutant{Parts: "p"}, whole + "no part has the name p", 0, errSurvived},
		{Mutant{Parts: "p"}, "flag provided but not defined: -whole.only", 0, errNoTest},
		{Mutant{Parts: "p", Rule: "r"}, whole + "rule other: broken", 0, errSurvived},
		{Mutant{Test: "TestSeeds"}, whole + "rule other: broken", 100, nil},
	} {
		got, err := c.mutant.judge(c.out, true, 100)
		if !errors.Is(err, c.want) || got.seeds != c.seeds {
			t.Errorf("%q: got %d seeds and %v, want %d and %v", c.out, got.seeds, err, c.seeds, c.want)
		}
	}
}

func TestPartsSelectTheHarness(t *testing.T) {
	m := Mutant{Parts: "kv,fill"}
	want := []string{
		"-test.v", "-test.run", "^TestSeeds$", "-whole.only", "kv,fill", "-whole.seeds", "7",
		"-whole.until", "",
	}
	if got := m.arguments(7); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
