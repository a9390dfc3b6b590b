package datadir

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestMachinesWithAnOnlyVoterAreNamed(t *testing.T) {
	dir := withReplicas(t, survivorForTest(t, 1, "c", 1, 1))
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	noError(t, err)
	store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
	noError(t, err)
	grown, err := core.Membership{Members: []core.Member{
		{ID: 1, Role: core.Voter}, {ID: 2, Role: core.Voter},
	}}.AppendBinary(nil)
	noError(t, err)
	noError(t, closeAll(store.Write([]core.Update{{Group: 8, Entries: []core.Entry{
		{Position: core.Position{Term: 1, Index: 3}, Kind: core.EntryMembership, Data: grown},
	}}}), store))
	want := []string{"orders"}
	if got, err := ServedAlone(dir, nil); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if got, err := Rejoin(dir, nil); err != nil || !slices.Equal(got.Alone, want) {
		t.Errorf("got %+v, %v, want %v", got, err, want)
	}
}
