package datadir

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

var replicasForTest = []nodedir.Replica{
	{Group: 7, Name: "orders", History: core.History{ID: 70}, Disk: 700, Epoch: 1},
	{Group: 8, Name: "locks", History: core.History{ID: 80}, Disk: 800, Epoch: 1},
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withReplicas adds replicasForTest to a data directory, each with a snapshot and an entry, and
// gives the default group a snapshot that its log has not recorded.
func withReplicas(t *testing.T, dir string) string {
	t.Helper()
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	noError(t, err)
	store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
	noError(t, err)
	snapshots, err := snapfile.Open(vfs.OS(), nodedir.Snapshots(dir))
	noError(t, err)
	for _, g := range []core.GroupID{core.DefaultGroup, 7, 8} {
		first := core.SnapshotMeta{Position: core.Position{Term: 1, Index: 1}}
		first.Membership.Members = []core.Member{{ID: owner.Node, Role: core.Voter}}
		w, err := snapshots.Create(g, first.Position)
		noError(t, err)
		_, err = io.WriteString(w, "state")
		noError(t, err)
		first.Size, first.Checksum, err = w.Commit()
		noError(t, err)
		if g != core.DefaultGroup {
			noError(t, store.Write([]core.Update{{
				Group: g, Install: &first, Hard: core.HardState{Term: 1, Vote: 2},
				Entries: []core.Entry{{Position: core.Position{Term: 1, Index: 2}, Kind: core.EntryNoop}},
			}}))
		}
	}
	noError(t, errors.Join(store.Close(), owner.WithReplicas().Write(vfs.OS(), dir),
		nodedir.Replicas{Replicas: replicasForTest}.Write(vfs.OS(), dir)))
	return dir
}

// wantGroups checks that a directory has these groups, each with its snapshot, and no snapshot of
// another. It reports whether the replicas have their votes.
func wantGroups(t *testing.T, dir string, want ...core.GroupID) (haveVotes bool) {
	t.Helper()
	data, err := Open(t.Context(), dir, nil)
	noError(t, err)
	defer data.Close()
	if got, err := data.Store.Groups(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got groups %v, %v, want %v", got, err, want)
	}
	for _, g := range []core.GroupID{core.DefaultGroup, 7, 8} {
		if list, err := data.Snapshots.List(g); err != nil || len(list) > 0 != slices.Contains(want, g) {
			t.Errorf("group %d: got snapshots %v, %v", g, list, err)
		}
	}
	replicas, err := readReplicas(dir)
	if err != nil || len(replicas) != len(replicasForTest) {
		t.Errorf("got %+v, %v, want all records", replicas, err)
	}
	return slices.Equal(replicas, replicasForTest)
}

func TestRejoinSetsAsideOnlyWhatCannotContinue(t *testing.T) {
	dir := withReplicas(t, survivorForTest(t, 1, "c", 1, 1, 2)) // its votes belong to nodes
	lost, err := filepath.Glob(filepath.Join(nodedir.Snapshots(dir), "snapshot-*8-*"))
	noError(t, errors.Join(err, os.Remove(lost[0])))
	_, err = Examine(dir, nil)
	if !errors.Is(err, core.ErrCorrupt) || !errors.As(err, &ReplicaError{}) {
		t.Errorf("got %v without the snapshot of a machine, want damage", err)
	}
	done, err := Rejoin(dir, nil)
	noError(t, err)
	if !slices.Equal(done.Kept, []string{"orders"}) ||
		!slices.Equal(done.Emptied, []string{"locks"}) {
		t.Errorf("got %+v", done)
	}
	if wantGroups(t, dir, 7) {
		t.Error("the replicas have kept their votes")
	}
}

func damageLastEntry(t *testing.T, dir string, g core.GroupID) {
	t.Helper()
	var last wal.Item
	_, err := wal.Walk(vfs.OS(), filepath.Join(dir, "wal"), func(i wal.Item) error {
		if i.Group == g && i.Entry != nil {
			last = i
		}
		return nil
	})
	noError(t, err)
	path := filepath.Join(dir, "wal", last.Segment)
	content, err := os.ReadFile(path)
	noError(t, err)
	const timeOffset = 32
	content[last.Offset+timeOffset] ^= 1
	write(t, path, string(content))
}

func TestRejoinKeepsAMachineUpToItsDamagedEntry(t *testing.T) {
	dir := withReplicas(t, survivorForTest(t, 1, "c", 1, 1, 2))
	damageLastEntry(t, dir, 8)
	if _, err := Examine(dir, nil); !errors.As(err, &ReplicaError{}) {
		t.Errorf("got %v, want the damage of a replica", err)
	}
	done, err := Rejoin(dir, nil)
	noError(t, err)
	if !slices.Equal(done.Shortened, []string{"locks"}) || len(done.Kept) != 1 {
		t.Errorf("got %+v", done)
	}
	wantGroups(t, dir, 7, 8)
	_, err = Examine(dir, nil)
	noError(t, err)
}

// TestRejoinEmptiesAFirstReplicaWithoutEntries, which would elect itself. An older copy may be from
// before its first entry, and damage may cost all of them.
func TestRejoinEmptiesAFirstReplicaWithoutEntries(t *testing.T) {
	for _, isDamaged := range []bool{false, true} {
		dir := withReplicas(t, survivorForTest(t, 1, "c", 1, 1, 2))
		owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
		noError(t, err)
		store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
		noError(t, err)
		alone := core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}
		noError(t, store.Write([]core.Update{{Group: 9, Install: &core.SnapshotMeta{Membership: alone}}}))
		if isDamaged {
			noError(t, store.Write([]core.Update{{Group: 9, Hard: core.HardState{Term: 1, Vote: 1},
				Entries: []core.Entry{{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryNoop}}}}))
		}
		noError(t, store.Close())
		if isDamaged {
			damageLastEntry(t, dir, 9)
		}
		done, err := Rejoin(dir, nil)
		noError(t, err)
		if !slices.Equal(done.Emptied, []string{"group 9"}) || len(done.Shortened) > 0 {
			t.Errorf("damaged %t: got %+v", isDamaged, done)
		}
		wantGroups(t, dir, 7, 8)
	}
}

func TestGroupOfAMachine(t *testing.T) {
	dir := withReplicas(t, survivorForTest(t, 1, "c", 1, 1, 2))
	if g, err := GroupOf(dir, "locks"); g != 8 || err != nil {
		t.Errorf("got group %d, %v, want 8", g, err)
	}
	if _, err := GroupOf(dir, "none"); !errors.Is(err, exit.ErrUsage) {
		t.Errorf("got %v for a machine without a replica", err)
	}
}
