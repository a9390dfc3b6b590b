package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMutantsFitTheSource checks that each file contains the source of its mutants exactly once. A
// change of that source has to update the mutant. The package of its test must exist, too.
func TestMutantsFitTheSource(t *testing.T) {
	t.Chdir(filepath.Join("..", "..", ".."))
	seen := map[string]bool{}
	for _, list := range lists {
		for _, m := range list {
			if _, err := m.sources(); err != nil {
				t.Errorf("%s: %s: %v", m.Name, m.File, err)
			}
			if _, err := os.Stat(m.folder()); err != nil {
				t.Errorf("%s: %v", m.Name, err)
			}
			if seen[m.Name] || m.Old == m.New {
				t.Errorf("%s: the name is not unique, or nothing changes", m.Name)
			}
			seen[m.Name] = true
		}
	}
}

// TestStaleMutantsAreReported has mutants whose source occurs once, twice and never.
func TestStaleMutantsAreReported(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "source.go")
	if err := os.WriteFile(file, []byte("one two two"), 0o600); err != nil {
		t.Fatal(err)
	}
	for old, want := range map[string]error{"one": nil, "two": errStale, "three": errStale} {
		m := Mutant{File: file, Old: old, New: "none"}
		_, err := m.overlay(dir)
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", old, err, want)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, "broken0.go"))
	if err != nil || !strings.Contains(string(text), "two two") {
		t.Errorf("got %s, %v, want the mutant's source", text, err)
	}
}

func TestCompileErrorsAreReported(t *testing.T) {
	t.Chdir(filepath.Join("..", "..", ".."))
	const file, old = "core/store.go", "package core"
	c, err := newTypeChecker([]Mutant{{File: file}})
	if err != nil {
		t.Fatal(err)
	}
	for text, compiles := range map[string]bool{
		"package core;":                 true,
		"package core; x":               false,
		`package core; import _x "io";`: false, // not used
	} {
		if _, err := c.check(&Mutant{File: file, Old: old, New: text}); (err == nil) != compiles {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

// TestLateIsNotCaught runs a command that takes longer than its limit.
func TestLateIsNotCaught(t *testing.T) {
	if _, err := output(".", time.Millisecond, "sleep", "60"); !errors.Is(err, errLate) {
		t.Errorf("got %v, want %v", err, errLate)
	}
	if _, err := output(".", time.Minute, "true"); err != nil {
		t.Error(err)
	}
}

// TestVerdicts parses the output of tests.
func TestVerdicts(t *testing.T) {
	for out, want := range map[string]string{
		"run 1\nrun 2\n caught by one leader after 2 seeds: host 1": "one leader, 2",
		"run 1\npanic: entry 3 conflicts":                           "assertion, 1",
		"run 1\nrun 2\npanic: test timed out after 1m":              "no end, 2",
		"run 1\n": "killed, 1",
	} {
		if got := verdict(&Mutant{}, out); got != want {
			t.Errorf("%q: got %s, want %s", out, got, want)
		}
	}
	if got := verdict(&Mutant{Test: "TestPowerMajority"}, ""); got != "TestPowerMajority" {
		t.Errorf("got %s, want the test", got)
	}
}
