package whole_test

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// TestUndoUnderFaults runs fixed seeds of the load undos; make whole ONLY=whole-undo runs others.
func TestUndoUnderFaults(t *testing.T) {
	judged := map[string]int{}
	for _, seed := range []uint64{1, 2, 3} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			plan, err := whole.Draw(seed, catalog(), selectionOf("", "", "whole-undo"))
			if err != nil {
				t.Fatal(err)
			}
			result := whole.RunSeed(t, plan, nil)
			for _, v := range result.Verdicts {
				add(judged, v.Judged)
				if v.Err() != nil {
					t.Errorf("rule %s: %v\n%sagain: %s", v.Rule, v.Err(), result.Story, command(plan))
				}
			}
		})
	}
	for _, kind := range []string{
		"restored rows", "undos that succeed", "undos that a write stops", "undos of undos",
		"attempts that fail",
	} {
		if judged[kind] == 0 {
			t.Errorf("got %s, want %s too", listed(judged), kind)
		}
	}
}
