package main

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

func TestChangedFilesAreThoseOfTheLastWeekOfCommits(t *testing.T) {
	writeFiles(t, map[string]string{"a.go": "", "b.go": "", "c.go": ""})
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	must := func(args ...string) {
		if _, err := git(args...); err != nil {
			t.Fatal(err)
		}
	}
	must("init", "-q")
	for _, c := range []struct{ file, date string }{
		{"a.go", "2020-01-01T11:00:00Z"}, {"b.go", "2020-01-01T13:00:00Z"},
		{"c.go", "2020-01-08T12:00:00Z"},
	} {
		t.Setenv("GIT_COMMITTER_DATE", c.date)
		must("add", c.file)
		must("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-qm", c.file)
	}
	got, err := changedFiles()
	if want := []string{"c.go", "b.go"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

// TestEachMutantHasItsTurn has more mutants in a changed file than one run takes.
func TestEachMutantHasItsTurn(t *testing.T) {
	const changed, others = maxChanged + inTurn, 3*inTurn - 1
	var all []Mutant
	for i := range changed + others {
		all = append(all, Mutant{Name: fmt.Sprint(i), File: "same.go"})
		if i < changed {
			all[i].File = "changed.go"
		}
	}
	seen := map[string]bool{}
	for turn := 20_000; turn < 20_006; turn++ {
		chosen, omitted := choose(all, []string{"changed.go"}, turn)
		unnamed := except(all[:changed], slices.Concat(chosen, omitted))
		if len(chosen) != maxChanged+inTurn || len(unnamed) > 0 {
			t.Errorf("turn %d: got %d chosen and %d omitted", turn, len(chosen), len(omitted))
		}
		for _, m := range chosen {
			seen[m.Name] = true
		}
	}
	if len(seen) != len(all) {
		t.Errorf("got %d mutants in six turns, want %d", len(seen), len(all))
	}
}

func TestLatestChangesComeFirstAndWholeNodesLast(t *testing.T) {
	chosen, _ := choose([]Mutant{
		{Name: "whole", File: "changed.go", Parts: "p"}, {Name: "other", File: "same.go"},
		{Name: "earlier", File: "earlier.go"},
		{Name: "with", File: "same.go", With: &Mutant{File: "changed.go"}},
	}, []string{"changed.go", "earlier.go", "changed.go"}, 0)
	if got, want := namesOf(chosen), "with earlier other whole"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyRepeatableResultsFailCI(t *testing.T) {
	for err, want := range map[error][2]bool{ // in the simulator, on whole nodes
		errBudget: {true, true}, errLate: {true, true},
		errSurvived: {false, true}, errControl: {false, true},
		errStale: {}, errCompile: {}, errNoTest: {}, errKilled: {},
	} {
		got := [2]bool{isExcused(&Mutant{}, err), isExcused(&Mutant{Parts: "p"}, err)}
		if got != want {
			t.Errorf("%v: got excused %v, want %v", err, got, want)
		}
	}
	if !isExcused(&Mutant{Package: "cli/internal/lab/advice"}, errSurvived) {
		t.Error("a survivor in another package of the lab fails CI")
	}
}
