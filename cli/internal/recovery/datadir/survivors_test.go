package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// survivorForTest makes the data directory of a node of five, with an entry of each of these terms.
func survivorForTest(t *testing.T, node core.NodeID, cluster string, terms ...core.Term) string {
	t.Helper()
	var members core.Membership
	for id := core.NodeID(1); id <= 5; id++ {
		addr := core.Addr(fmt.Sprint("h:", id))
		members.Members = append(members.Members, core.Member{ID: id, Role: core.Voter, Addr: addr})
	}
	return survivorAmong(t, members, node, cluster, terms...)
}

// survivorAmong is survivorForTest with other members.
func survivorAmong(
	t *testing.T, members core.Membership, node core.NodeID, cluster string, terms ...core.Term,
) string {
	t.Helper()
	dir := t.TempDir()
	owner := nodedir.Identity{
		Format: 1, Node: node, Cluster: cluster, Store: "wal", Forming: true, RestoredIndex: 99,
	}
	if err := owner.Write(vfs.OS(), dir); err != nil {
		t.Fatal(err)
	}
	store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
	if err != nil {
		t.Fatal(err)
	}
	u := core.Update{Group: core.DefaultGroup, Install: &core.SnapshotMeta{Membership: members}}
	for i, term := range terms {
		u.Hard = core.HardState{Term: term, Commit: 2}
		at := core.Position{Term: term, Index: core.Index(i + 1)}
		u.Entries = append(u.Entries, core.Entry{Position: at, Kind: core.EntryNoop, Time: 1 << 62})
	}
	if err := closeAll(store.Write([]core.Update{u}), store); err != nil {
		t.Fatal(err)
	}
	return dir
}

// recoverFrom plans a recovery, and carries it out.
func recoverFrom(t *testing.T, paths ...string) Recovery {
	t.Helper()
	r := RecoverRequest{Paths: paths}
	plan, err := Recover(r)
	noError(t, err)
	r.Confirm = plan.Confirm
	done, err := Recover(r)
	noError(t, err)
	return done
}

// appendTo appends to the log of a stopped node.
func appendTo(t *testing.T, dir string, e core.Entry) {
	t.Helper()
	owner := must(nodedir.ReadIdentity(vfs.OS(), dir))
	store := must(Stores(nil).open(owner, "wal", filepath.Join(dir, "wal")))
	noError(t, closeAll(store.Write([]core.Update{{
		Group: core.DefaultGroup, Entries: []core.Entry{e}, Hard: core.HardState{Term: e.Term},
	}}), store))
}

func TestNewestSurvivorContinuesAndOthersJoin(t *testing.T) {
	for _, isSpread := range []bool{false, true} {
		one, three := survivorForTest(t, 1, "c", 1, 1, 1, 1, 1), survivorForTest(t, 3, "c", 1, 1, 2)
		const earlier = `{"recovered":true,"after":"another"}`
		write(t, filepath.Join(one, nodedir.AuditName), earlier)
		var done Recovery
		if isSpread {
			files := describeEach(t, []string{one, three})
			recoverFrom(t, append(files, one)...)
			done = recoverFrom(t, append(files, three)...)
		} else {
			done = recoverFrom(t, one, three)
		}
		checkContinued(t, three, done)
		if last := must(Describe(one, nil)).Logs[0].Last; last.Index != 0 {
			t.Errorf("the log of node 1 is still in use, up to %v", last)
		}
		suffix := asideSuffix + done.Confirm
		aside := must(openOn(t.Context(), vfs.OS(), lock, one, suffix, nil))
		if last := must(aside.Store.State(core.DefaultGroup)).Last; last.Index != 5 {
			t.Errorf("the log that is set aside ends at %v", last)
		}
		noError(t, aside.Close())
		kept := must(os.ReadFile(filepath.Join(one, nodedir.AuditName+suffix)))
		if string(kept) != earlier {
			t.Errorf("the audit of an earlier recovery became %s", kept)
		}
	}
}

// checkContinued checks the directory of node 3, which had three entries.
func checkContinued(t *testing.T, dir string, done Recovery) {
	t.Helper()
	data := must(Open(t.Context(), dir, nil))
	defer data.Close()
	entries := must(data.Store.Entries(nil, core.DefaultGroup, 4, 6, 1<<20))
	audit, _ := nodedir.DecodeAudit(entries[0].Data)
	if !slices.Equal(audit.Lost, []core.NodeID{2, 4, 5}) || audit.History != done.History {
		t.Errorf("got the audit %+v", audit)
	}
	members, _, _ := core.DecodeMembership(entries[1].Data)
	if membersText(members) != "voters=3 learners=1 joining=1 retired=2,4,5" ||
		entries[1].Term != secondEra || entries[1].Time < 1<<62 {
		t.Errorf("got %v in %+v", members, entries[1])
	}
	owner := must(nodedir.ReadIdentity(vfs.OS(), dir))
	if owner.Forming || owner.RestoredIndex != 0 || owner.History != done.History {
		t.Errorf("got %+v, want a node of the new history that is neither forming nor restored", owner)
	}
}

func TestPlanNamesTheSurvivorThatLosesEntries(t *testing.T) {
	sameTerm := survivorForTest(t, 3, "c", 1, 1)
	appendTo(t, sameTerm, core.Entry{
		Position: core.Position{Term: 2, Index: 3}, Kind: core.EntryNoop, Time: 1<<62 - 1,
	})
	kept, shorter := survivorForTest(t, 1, "c", 1, 1, 2, 2), survivorForTest(t, 3, "c", 1, 1, 2)
	files := describeEach(t, []string{kept, shorter})
	for name, c := range map[string]struct {
		paths               []string
		differs, uncompared int
	}{
		"shorter":            {[]string{kept, shorter}, 0, 0},
		"longer":             {[]string{kept, survivorForTest(t, 3, "c", 1, 1, 1, 1, 1)}, 1, 0},
		"another term":       {[]string{kept, survivorForTest(t, 3, "c", 1, 1, 1)}, 1, 0},
		"the same term":      {[]string{kept, sameTerm}, 1, 0},
		"shorter, elsewhere": {[]string{files[0], files[1], kept}, 0, 0},
		"kept elsewhere":     {[]string{files[0], files[1], shorter}, 0, 1},
	} {
		m := must(Recover(RecoverRequest{Paths: c.paths})).Machines[0]
		if len(m.Aside) != 1 || len(m.Differs) != c.differs || len(m.Uncompared) != c.uncompared {
			t.Errorf("%s: got %+v", name, m)
		}
	}
}

func TestLearnerCanHaveTheNewestLog(t *testing.T) {
	members := core.Membership{Placed: true, Members: []core.Member{
		{ID: 1, Role: core.Voter, Addr: "h:1", Disk: 11},
		{ID: 2, Role: core.Voter, Addr: "h:2", Disk: 12},
		{ID: 3, Role: core.Voter, Addr: "h:3", Disk: 13},
		{ID: 4, Role: core.Learner, Addr: "h:4"},
	}}
	dirs := []string{
		survivorAmong(t, members, 3, "c", 1, 1), survivorAmong(t, members, 4, "c", 1, 1, 1),
	}
	files := describeEach(t, dirs)
	for _, dir := range dirs {
		if m := recoverFrom(t, append(files, dir)...).Machines[0]; m.Kept[0] != 4 {
			t.Errorf("got %+v, want that node 4 continues", m)
		}
	}
}

func TestEmptySurvivorJoins(t *testing.T) {
	done := recoverFrom(t, survivorForTest(t, 1, "c"), survivorForTest(t, 3, "c", 1, 1))
	if len(done.Nodes) != 2 || !slices.Equal(done.Machines[0].Kept, []core.NodeID{3}) {
		t.Errorf("got %+v", done)
	}
}

// TestStoreThatHasLostItsEndIsRecovered with new disk ids, so that no earlier vote counts.
func TestStoreThatHasLostItsEndIsRecovered(t *testing.T) {
	dir := snapshotForTest(t, 1, 3, 3)
	runs := nodedir.Runs{
		Last: 3, Reach: &nodedir.Reach{Term: 2, Index: 9},
		Written: []nodedir.Written{{Group: 7, Term: 1, Index: 9}},
	}
	noError(t, runs.Write(vfs.OS(), dir))
	recoverFrom(t, dir)
	if _, err := Examine(dir, nil); err != nil {
		t.Errorf("the node does not start: %v", err)
	}
	if got := must(readReplicas(dir))[0]; got.Disk == replicasForTest[0].Disk {
		t.Errorf("the replica has kept its votes: %+v", got)
	}
}

func TestSurvivorIsRefused(t *testing.T) {
	running, gone := survivorForTest(t, 4, "c", 1), survivorForTest(t, 3, "c", 1, 1)
	defer must(Lock(running)).Close()
	noError(t, nodedir.Runs{Last: 1, Reach: &nodedir.Reach{Term: 1, Index: 9}}.Write(vfs.OS(), gone))
	noError(t, os.Rename(filepath.Join(gone, "wal"), filepath.Join(gone, "wal.before-0123abcd")))
	for want, dir := range map[string]string{
		"is in use: stop the node first": running,
		"has no identity.json":           t.TempDir(),
		"no directory has a log":         survivorForTest(t, 1, "c"),
		"t1/i9 was acknowledged":         gone, // what is set aside is an older log
	} {
		_, err := Recover(RecoverRequest{Paths: []string{dir}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestPlanKnowsADataPathWithDiscovery(t *testing.T) {
	dir := survivorForTest(t, 3, "c", 1, 1)
	write(t, filepath.Join(dir, "..", nodedir.PathLockName), "")
	if plan := must(Recover(RecoverRequest{Paths: []string{dir}})); !plan.Nodes[0].HasDiscovery {
		t.Errorf("got %+v", plan.Nodes)
	}
}

// withoutSnapshots deletes the snapshots of a group.
func withoutSnapshots(t *testing.T, dir string, g core.GroupID) string {
	t.Helper()
	noError(t, must(snapfile.Open(vfs.OS(), nodedir.Snapshots(dir))).Retain(g))
	return dir
}

func TestDamageStopsARecoveryOnlyIfItCostsNewerEntries(t *testing.T) {
	// Node 1 is ahead in both machines.
	dirs := func() []string { return unpack(t, "0.10-shop/node2-wal.before-CODE.new") }
	shop := must(GroupOf(dirs()[0], "shop"))
	for _, g := range []core.GroupID{core.DefaultGroup, shop} {
		both := dirs()
		withoutSnapshots(t, both[0], g)
		_, err := Recover(RecoverRequest{Paths: both})
		if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), "tidelock rejoin") ||
			!strings.Contains(err.Error(), nodedir.Snapshots(both[0])) {
			t.Errorf("the newest log of group %d: got %v", g, err)
		}
		both = dirs()
		withoutSnapshots(t, both[1], g)
		if done := recoverFrom(t, both...); len(done.Damaged) != 1 || len(done.Missing) != 0 {
			t.Errorf("an older log of group %d: got %+v", g, done)
		}
	}
	_, err := Recover(RecoverRequest{Paths: []string{withoutSnapshots(t, dirs()[0], 1)}})
	if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), "restore a backup") {
		t.Errorf("the only log of the default machine: got %v", err)
	}
	done := recoverFrom(t, withoutSnapshots(t, dirs()[0], shop))
	if len(done.Damaged) != 1 || !slices.Equal(done.Missing, []string{"shop"}) {
		t.Errorf("the only log of a named machine: got %+v", done)
	}
}

// A reader of format 1 would ignore the damage, and keep that log.
func TestDescriptionOfDamageHasTheNewerFormat(t *testing.T) {
	dir := survivorForTest(t, 1, "tidelock", 1)
	if d := must(Describe(dir, nil)); d.Format != 1 {
		t.Errorf("an intact directory: got format %d, want 1", d.Format)
	}
	dir = withoutSnapshots(t, unpack(t, "0.10-shop/node2-wal.before-CODE.new")[0], core.DefaultGroup)
	if d := must(Describe(dir, nil)); d.Format != 2 || d.check() != nil {
		t.Errorf("a damaged directory: got format %d and %v, want 2", d.Format, d.check())
	}
}

// Two skipped hosts of three would run the old cluster beside the recovered one.
func TestDescribedNodeStartsOnlyAfterItsRecovery(t *testing.T) {
	dirs := unpack(t, "0.10-shop/node2-wal.before-CODE.new")
	var files []string
	for _, dir := range dirs {
		noError(t, nodedir.CheckMayStart(vfs.OS(), dir))
		file := filepath.Join(t.TempDir(), "node.json")
		noError(t, os.WriteFile(file, encode(must(Describe(dir, nil))), 0o600))
		files = append(files, file)
	}
	for _, dir := range dirs {
		if err := nodedir.CheckMayStart(vfs.OS(), dir); !errors.Is(err, nodedir.ErrPending) {
			t.Errorf("%s before its recovery: got %v, want ErrPending", dir, err)
		}
		recoverFrom(t, append([]string{dir}, files...)...)
		noError(t, nodedir.CheckMayStart(vfs.OS(), dir))
	}
}
