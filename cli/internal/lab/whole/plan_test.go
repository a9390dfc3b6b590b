package whole_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// draws is the number of seeds within which everything has to meet.
const draws = 8000

// strangers returns the pairs of parts, and of a load and an entrance, that neither meet in the
// first draws nor declare a conflict.
func strangers(t *testing.T, parts []whole.Part) (pairs []string) {
	met := map[[2]string]bool{}
	for seed := range uint64(draws) {
		p, err := whole.Draw(seed, parts, whole.Selection{})
		if err != nil {
			t.Fatal(err)
		}
		for _, a := range p.Parts {
			for _, b := range p.Parts {
				met[[2]string{a.Name, b.Name}] = true
			}
			for _, e := range a.Entrances {
				met[[2]string{a.Name, string(e)}] = true
			}
		}
	}
	for i, a := range parts {
		for _, b := range parts[i:] {
			both := whole.Selection{With: []string{a.Name, b.Name}, Only: []string{}}
			_, conflict := whole.Draw(0, parts, both)
			if !met[[2]string{a.Name, b.Name}] && (conflict == nil || a.Name == b.Name) {
				pairs = append(pairs, a.Name+" and "+b.Name)
			}
		}
		for _, e := range rules.Entrances() {
			isExcused := a.OnlyBecause != "" && !slices.Contains(a.Entrances, e)
			if a.Kind == whole.Work && !met[[2]string{a.Name, string(e)}] && !isExcused {
				pairs = append(pairs, fmt.Sprint(a.Name, " and ", e))
			}
		}
	}
	return pairs
}

func TestEveryPairMeetsOrDeclaresAConflict(t *testing.T) {
	for _, pair := range strangers(t, catalog()) {
		t.Errorf("%s do not meet in %d seeds; raise their odds, or declare a conflict", pair, draws)
	}
}

func TestPairsThatDoNotMeetAreFound(t *testing.T) {
	got := strangers(t, []whole.Part{
		{Name: "load", Kind: whole.Work, Odds: 50, Entrances: rules.Entrances()[1:]},
		{Name: "exact", Odds: 50, Needs: []whole.Trait{whole.ExactClocks}},
		{Name: "never", Breaks: []whole.Trait{whole.ExactClocks}},
	})
	want := []string{"load and never", "load and native", "never and never"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSelections(t *testing.T) {
	for with, want := range map[string]string{
		"fill:route":          "small-disks,fill:route",
		"clocks,writes:timer": "writes conflicts with clocks",
		"apis,writes:Redis":   "both claim",
		"fill-kv:route":       `fill-kv has no entrance "route"`,
		"full-disks,pebble":   "pebble conflicts with small-disks",
		"crash":               `there is no part "crash"`,
	} {
		p, err := whole.Draw(1, catalog(), whole.Selection{With: expand(with), Only: []string{}})
		if got := fmt.Sprint(strings.Join(p.Names(), ","), " ", err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", with, got, want)
		}
	}
}

// TestPrintedPlanRepeatsItself holds the command that a failed seed prints.
func TestPrintedPlanRepeatsItself(t *testing.T) {
	parts := catalog()
	for seed := range uint64(100) {
		p, _ := whole.Draw(seed, parts, whole.Selection{Without: []string{"access"}})
		again, err := whole.Draw(seed, parts, whole.Selection{With: p.Names(), Only: []string{}})
		if err != nil || !slices.Equal(again.Names(), p.Names()) || p.Has("access") {
			t.Fatalf("seed %d: got %v, %v, want %v without access", seed, again.Names(), err, p.Names())
		}
	}
}

func TestEveryPresetCanBeDrawn(t *testing.T) {
	for name := range presets {
		if slices.ContainsFunc(catalog(), func(p whole.Part) bool { return p.Name == name }) {
			t.Fatalf("%s is the name of a preset and of a part", name)
		}
		if _, err := whole.Draw(1, catalog(), selectionOf("", "", name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
