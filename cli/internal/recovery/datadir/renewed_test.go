package datadir

import (
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestRecoveryBeginsAHistory that continues the old one: the log that goes on says so, and whoever
// joins it does so as a new disk, from which nothing is expected.
func TestRecoveryBeginsAHistory(t *testing.T) {
	dirs := []string{survivorForTest(t, 1, "c", 1, 1), survivorForTest(t, 3, "c", 1, 1, 2)}
	for _, dir := range dirs {
		owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
		if err != nil {
			t.Fatal(err)
		}
		owner.Disk, owner.History = 5, core.History{ID: 7}
		runs := nodedir.Runs{Format: 1, Last: 3, Disk: 5, Reach: &nodedir.Reach{Term: 1, Index: 2}}
		if err := owner.Write(vfs.OS(), dir); err != nil {
			t.Fatal(err)
		}
		if err := runs.Write(vfs.OS(), dir); err != nil {
			t.Fatal(err)
		}
	}
	r := RecoverRequest{Dirs: dirs, Survivors: []core.NodeID{1, 3}}
	plan, err := Recover(r)
	r.Confirm = plan.Confirm
	if err == nil {
		_, err = Recover(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	one, errOne := nodedir.ReadIdentity(vfs.OS(), dirs[0])
	three, errThree := nodedir.ReadIdentity(vfs.OS(), dirs[1])
	if errOne != nil || one.Disk == 5 || one.History != (core.History{After: 7}) {
		t.Errorf("node 1 is %+v, %v", one, errOne)
	}
	if h := three.History; errThree != nil || three.Disk != 5 || h.ID == 0 || h.ID == 7 ||
		h.After != 7 || h.From != 3 {
		t.Errorf("node 3 is %+v, %v", three, errThree)
	}
	for i, owner := range []nodedir.Identity{one, three} {
		runs, err := nodedir.ReadRuns(vfs.OS(), dirs[i])
		if err != nil || runs.Reach != nil || runs.Disk != owner.Disk || runs.Last != 3 {
			t.Errorf("%s: got %+v, %v", dirs[i], runs, err)
		}
	}
	store, err := Stores(nil).open(three, "wal", filepath.Join(dirs[1], "wal"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	entries, err := store.Entries(nil, core.DefaultGroup, 4, 5, 1)
	if err != nil || core.DecodeHistory(entries[0].Data) != three.History {
		t.Errorf("got %+v, %v, want history %+v", entries, err, three.History)
	}
}

// TestOnlyVoterThatLostItsEndIsRecovered: nobody else could give it what is missing.
func TestOnlyVoterThatLostItsEndIsRecovered(t *testing.T) {
	dir := survivorForTest(t, 3, "c", 1, 1, 2)
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	if err != nil {
		t.Fatal(err)
	}
	store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
	if err != nil {
		t.Fatal(err)
	}
	alone := core.Membership{Members: []core.Member{{ID: 3, Role: core.Voter, Addr: "h:1"}}}
	data, err := alone.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	err = store.Write([]core.Update{{Group: core.DefaultGroup, Entries: []core.Entry{
		{Position: core.Position{Term: 2, Index: 4}, Kind: core.EntryMembership, Data: data},
	}}})
	if err = closeAll(err, store); err != nil {
		t.Fatal(err)
	}
	r := RecoverRequest{Dirs: []string{dir}, Survivors: []core.NodeID{3}}
	if _, err := Recover(r); err == nil {
		t.Error("a node that lacks nothing was recovered")
	}
	runs := nodedir.Runs{Format: 1, Last: 3, Reach: &nodedir.Reach{Term: 2, Index: 9}}
	if err := runs.Write(vfs.OS(), dir); err != nil {
		t.Fatal(err)
	}
	plan, err := Recover(r)
	r.Confirm = plan.Confirm
	if err == nil {
		_, err = Recover(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	if runs, err = nodedir.ReadRuns(vfs.OS(), dir); err != nil || runs.Reach != nil {
		t.Errorf("got %+v, %v", runs, err)
	}
}
