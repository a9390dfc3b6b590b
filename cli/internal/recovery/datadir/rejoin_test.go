package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// missForTest has a directory ask for more than its log holds.
func missForTest(t *testing.T, dir string, heard ...core.NodeID) nodedir.Identity {
	t.Helper()
	runs := nodedir.Runs{
		Format: 1, Last: 3, Disk: 5, Reach: &nodedir.Reach{Term: 2, Index: 9},
		Heard: map[core.NodeID]nodedir.PeerRun{},
	}
	for _, id := range heard {
		runs.Heard[id] = nodedir.PeerRun{Disk: 1, Run: 1}
	}
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	owner.Disk, owner.History = 5, core.History{ID: 7}
	if err == nil {
		err = owner.Write(vfs.OS(), dir)
	}
	if err == nil {
		err = runs.Write(vfs.OS(), dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	return owner
}

// TestRejoinMakesANewDisk that is expected to hold nothing. Where a vote belongs to a node and not
// to a disk, what the log held is set aside. What is left of it makes no difference.
func TestRejoinMakesANewDisk(t *testing.T) {
	for _, c := range []struct {
		name  string
		do    func(dir string) error
		aside int
	}{
		{"shorter", func(string) error { return nil }, 1},
		{"gone", func(dir string) error { return os.RemoveAll(filepath.Join(dir, "wal")) }, 0},
		{"damaged", func(dir string) error {
			return os.WriteFile(filepath.Join(dir, "wal", "0000000000000001.wal"), make([]byte, 9), 0o600)
		}, 1},
	} {
		dir := survivorForTest(t, 3, "c", 1, 1, 2)
		before := missForTest(t, dir, 1, 2)
		if err := c.do(dir); err != nil {
			t.Fatal(err)
		}
		got, err := Rejoin(dir, nil)
		owner, failed := nodedir.ReadIdentity(vfs.OS(), dir)
		if err != nil || failed != nil || got.Disk == before.Disk || got.Disk != owner.Disk ||
			owner.History != (core.History{}) || owner.RestoredIndex != 0 || !owner.Lost ||
			len(got.Aside) != c.aside {
			t.Fatalf("%s: got %+v, %v; %+v, %v", c.name, got, err, owner, failed)
		}
		runs, err := nodedir.ReadRuns(vfs.OS(), dir)
		if err != nil || runs.Reach != nil || runs.Disk != owner.Disk || len(runs.Heard) != 2 {
			t.Errorf("%s: got %+v, %v", c.name, runs, err)
		}
		if _, err := os.Stat(filepath.Join(dir, "wal")); !os.IsNotExist(err) {
			t.Errorf("%s: the log is still there: %v", c.name, err)
		}
	}
}

// TestOnlyVoterDoesNotRejoin, for nobody could give it what it lacks. It is told what to do.
func TestOnlyVoterDoesNotRejoin(t *testing.T) {
	c := server.Config{ID: 1, Dir: t.TempDir()}
	n := runForTest(t, c)
	n.do(t, core.RequestCommand, "put", "x", "1")
	_, err := Rejoin(c.Dir, nil)
	if exit.Of(err) != exit.Usage || !strings.Contains(err.Error(), "in use") {
		t.Errorf("while it runs: got %v", err)
	}
	n.close(t)
	_, err = Rejoin(c.Dir, nil)
	if exit.Of(err) != exit.Usage || !strings.Contains(err.Error(), "tidelock recover "+c.Dir) {
		t.Errorf("got %v", err)
	}
	if err := os.RemoveAll(filepath.Join(c.Dir, "wal")); err != nil {
		t.Fatal(err)
	}
	_, err = Rejoin(c.Dir, nil)
	if exit.Of(err) != exit.Usage || !strings.Contains(err.Error(), "tidelock restore") {
		t.Errorf("without a log: got %v", err)
	}
	if _, err := Rejoin(t.TempDir(), nil); exit.Of(err) != exit.Usage {
		t.Errorf("an empty directory: got %v", err)
	}
}

// TestRejoinKeepsTheLogWhereVotesBelongToDisks, unless the node could not start with it: its
// snapshot is missing. Of a damaged record of runs nothing is needed.
func TestRejoinKeepsTheLogWhereVotesBelongToDisks(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		dir := survivorForTest(t, 3, "c", 1, 1, 2)
		owner := missForTest(t, dir)
		store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
		if err != nil {
			t.Fatal(err)
		}
		state, err := store.State(core.DefaultGroup)
		if err != nil {
			t.Fatal(err)
		}
		placed := state.Snapshot.Membership.Place(func(m core.Member) core.DiskID {
			return core.DiskID(m.ID)
		})
		u := core.Update{Group: core.DefaultGroup, Snapshot: &core.SnapshotMeta{
			Position: core.Position{Term: 1, Index: 2}, Membership: placed,
		}}
		if snapshot {
			u.Snapshot.Size = 9
		}
		err = closeAll(store.Write([]core.Update{u}), store)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, nodedir.RunsName), nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		got, err := Rejoin(dir, nil)
		want := core.Position{Term: 2, Index: 3}
		if snapshot {
			want = core.Position{}
		}
		if err != nil || got.Last != want || (len(got.Aside) > 0) != snapshot {
			t.Errorf("snapshot missing: %v: got %+v, %v", snapshot, got, err)
		}
		after, err := nodedir.ReadIdentity(vfs.OS(), dir)
		if err != nil || (after.History == core.History{}) != snapshot ||
			after.Lost != snapshot {
			t.Errorf("snapshot missing: %v: got %+v, %v", snapshot, after, err)
		}
		if _, err := nodedir.ReadRuns(vfs.OS(), dir); err != nil {
			t.Error(err)
		}
	}
}

// TestNodeThatHadOthersDoesNotBeginAlone: its log was set aside, and the flags name nobody.
func TestNodeThatHadOthersDoesNotBeginAlone(t *testing.T) {
	c := server.Config{ID: 3, Dir: survivorForTest(t, 3, defaults.Cluster, 1, 1, 2)}
	missForTest(t, c.Dir, 1, 2)
	if _, err := Rejoin(c.Dir, nil); err != nil {
		t.Fatal(err)
	}
	err := server.Run(t.Context(), c)
	if !errors.Is(err, server.ErrConfig) || !strings.Contains(err.Error(), "name them with") {
		t.Errorf("got %v", err)
	}
}

// TestDamageIsToldWithWhatToDo, which depends on who else has the data.
func TestDamageIsToldWithWhatToDo(t *testing.T) {
	for _, c := range []struct {
		damage string // a file to be emptied
		heard  []core.NodeID
		want   string
	}{
		{nodedir.IdentityName, nil, "away and start the node as before"},
		{nodedir.RunsName, nil, "tidelock rejoin "},
		{"wal/0000000000000001.wal", []core.NodeID{1}, "tidelock rejoin "},
		{"wal/0000000000000001.wal", nil, "start over from a backup: tidelock restore"},
	} {
		dir := survivorForTest(t, 3, defaults.Cluster, 1, 1, 2)
		missForTest(t, dir, c.heard...)
		if err := os.WriteFile(filepath.Join(dir, c.damage), []byte("damage"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := server.Run(t.Context(), server.Config{ID: 3, Dir: dir})
		if exit.Of(err) != exit.Corrupt || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, %v: got %v, want %q", c.damage, c.heard, err, c.want)
		}
	}
}
