package datadir

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

func TestPlanNamesTheSurvivorThatLosesEntries(t *testing.T) {
	sameTerm := survivorForTest(t, 3, "c", 1, 1)
	owner := nodedir.Identity{Format: 1, Node: 3, Cluster: "c", Store: "wal"}
	store, err := Stores(nil).open(owner, "wal", filepath.Join(sameTerm, "wal"))
	if err != nil {
		t.Fatal(err)
	}
	err = store.Write([]core.Update{{Group: core.DefaultGroup, Entries: []core.Entry{
		{Position: core.Position{Term: 2, Index: 3}, Kind: core.EntryNoop, Time: 1<<62 + 1},
	}, Hard: core.HardState{Term: 2, Commit: 3}}})
	if err := closeAll(err, store); err != nil {
		t.Fatal(err)
	}
	kept := survivorForTest(t, 1, "c", 1, 1, 2, 2)
	const loses = "node 3 loses entries that node 1 lacks"
	for name, c := range map[string]struct {
		dir  string // of node 3; empty: on another host
		want Overlap
		text string
	}{
		"shorter":       {survivorForTest(t, 3, "c", 1, 1, 2), Prefix, ""},
		"longer":        {survivorForTest(t, 3, "c", 1, 1, 1, 1, 1), Differs, loses},
		"another term":  {survivorForTest(t, 3, "c", 1, 1, 1), Differs, loses},
		"the same term": {sameTerm, Differs, loses},
		"elsewhere":     {"", Uncompared, "node 3 loses any entries that node 1 lacks"},
	} {
		r := RecoverRequest{Dirs: []string{kept, c.dir}, Survivors: []core.NodeID{1, 3}}
		if c.dir == "" {
			r.Dirs, r.Held = r.Dirs[:1], map[core.NodeID]core.Position{3: {Term: 1, Index: 3}}
		}
		plan, err := Recover(r)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, text := plan.Survivors[1].Overlap, plan.LossText()
		if got != c.want || !strings.Contains(text, c.text) ||
			strings.Contains(text, "node 3") == (got == Prefix) {
			t.Errorf("%s: got %s, %s", name, got, text)
		}
	}
}
