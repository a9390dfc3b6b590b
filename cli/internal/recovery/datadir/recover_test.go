package datadir

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// survivorForTest makes the data directory of a node of five, with an entry of each of these terms.
func survivorForTest(t *testing.T, node core.NodeID, cluster string, terms ...core.Term) string {
	t.Helper()
	var members core.Membership
	for id := core.NodeID(1); id <= 5; id++ {
		members.Members = append(members.Members, core.Member{ID: id, Role: core.Voter, Addr: "h:1"})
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

func TestNewestSurvivorGoesOnAndOthersJoin(t *testing.T) {
	one := survivorForTest(t, 1, "c", 1, 1, 1, 1, 1)
	three := survivorForTest(t, 3, "c", 1, 1, 2)
	r := RecoverRequest{Dirs: []string{one, three}, Survivors: []core.NodeID{1, 3}}
	plan, err := Recover(r)
	if err != nil || plan.Done || plan.Start != 3 ||
		plan.After != "voters=3 learners=1 joining=1 retired=2,4,5" {
		t.Fatalf("got %+v, %v", plan, err)
	}
	if want := "entries up to t2/i3, on node 3, are kept; those after 2 are not " +
		"known"; !strings.HasPrefix(
		plan.LossText(), want) {
		t.Errorf("got %s", plan.LossText())
	}
	// On two machines, each with the other's position, it is the same plan.
	r.Confirm = plan.Confirm
	elsewhere := func(dir string, id core.NodeID, at core.Position) Recovery {
		t.Helper()
		r := r
		r.Dirs, r.Held = []string{dir}, map[core.NodeID]core.Position{id: at}
		done, err := Recover(r)
		if err != nil || !done.Done || done.Confirm != plan.Confirm || done.After != plan.After {
			t.Fatalf("got %+v, %v", done, err)
		}
		return done
	}
	done := elsewhere(three, 1, core.Position{Term: 1, Index: 5})
	if want := "on the host of node 1: tidelock recover DIR --survivors 1,3 --held 3=2.3 " +
		"--confirm " +
		plan.Confirm + " --destroyed 2,4,5"; done.Commands[0] != want {
		t.Errorf("got %s\nwant %s", done.Commands[0], want)
	}
	if !strings.HasPrefix(done.Commands[1], "raft-node --id") ||
		!strings.HasPrefix(done.Steps[1], "tidelock node --id") {
		t.Errorf("got %q for programs and %q for people", done.Commands[1], done.Steps[1])
	}
	if got := done.Commands[2]; !strings.Contains(got, " in place of --peers") {
		t.Errorf("got %s, want that --join replaces --peers", got)
	}
	elsewhere(one, 3, core.Position{Term: 2, Index: 3})
	checkRecovered(t, three, plan)
	if _, err := os.Stat(filepath.Join(one, "wal")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the log of node 1 is still in use: %v", err)
	}
	if _, err := os.Stat(filepath.Join(one, "wal.before-"+plan.Confirm)); err != nil {
		t.Errorf("the log of node 1 was not kept: %v", err)
	}
}

// TestRecoveryCanBeAskedForAgain when it has failed half-way, as long as no log has gone on.
func TestRecoveryCanBeAskedForAgain(t *testing.T) {
	one, three := survivorForTest(t, 1, "c", 1, 1, 2), survivorForTest(t, 3, "c", 1, 1)
	four := survivorForTest(t, 4, "c", 1)
	r := RecoverRequest{Dirs: []string{one, three}, Survivors: []core.NodeID{1, 3}}
	plan, err := Recover(r)
	if err != nil || plan.Start != 1 {
		t.Fatalf("got %+v, %v", plan, err)
	}
	r.Confirm = plan.Confirm
	obstacle := filepath.Join(three, "wal"+asideSuffix+plan.Confirm)
	if err := os.Rename(filepath.Join(four, "wal"), obstacle); err != nil {
		t.Fatal(err)
	}
	if done, err := Recover(r); err == nil || done.Done {
		t.Fatalf("got %+v, %v", done, err)
	}
	// Now it ends after the log of node 3 was set aside, as its snapshots cannot be.
	snapshots := filepath.Join(three, "snapshots")
	for _, dir := range []string{snapshots, snapshots + asideSuffix + plan.Confirm + "/in the way"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	if done, err := Recover(r); err == nil || done.Done {
		t.Fatalf("got %+v, %v", done, err)
	}
	told := func() (n int) {
		for _, dir := range []string{one, three} {
			if _, err := os.Stat(filepath.Join(dir, nodedir.AuditName)); err == nil {
				n++
			}
		}
		return n
	}
	if n := told(); n > 0 {
		t.Errorf("%d directories tell of a recovery that was not done", n)
	}
	if err := os.RemoveAll(snapshots + asideSuffix + plan.Confirm); err != nil {
		t.Fatal(err)
	}
	if done, err := Recover(r); err != nil || !done.Done || done.After != plan.After {
		t.Fatalf("got %+v, %v", done, err)
	}
	if n := told(); n != 2 {
		t.Errorf("%d directories tell of the recovery, want both", n)
	}
	if _, err := os.Stat(obstacle); err != nil {
		t.Errorf("the log of node 3 was not kept: %v", err)
	}
}

// TestRecoveryIsFinished when it has failed behind the log that goes on, as often as one asks; what
// an earlier one has left is kept.
func TestRecoveryIsFinished(t *testing.T) {
	one, three := survivorForTest(t, 1, "c", 1, 1, 1, 1, 1), survivorForTest(t, 3, "c", 1, 1, 2)
	r := RecoverRequest{Dirs: []string{one, three}, Survivors: []core.NodeID{1, 3}}
	plan, err := Recover(r)
	if err != nil {
		t.Fatal(err)
	}
	r.Confirm = plan.Confirm
	const earlier = `{"recovered":true,"after":"another"}`
	obstacle := filepath.Join(three, nodedir.AuditName)
	if err := errors.Join(os.WriteFile(filepath.Join(one, nodedir.AuditName), []byte(earlier), 0o600),
		os.MkdirAll(filepath.Join(obstacle, "in the way"), 0o700)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if done, err := Recover(r); err == nil || done.Done {
			t.Fatalf("got %+v, %v", done, err)
		}
	}
	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if done, err := Recover(r); err != nil || !done.Done || done.After != plan.After {
			t.Fatalf("got %+v, %v", done, err)
		}
	}
	checkRecovered(t, three, plan)
	aside := asideSuffix + plan.Confirm
	for dir, want := range map[string][]string{
		one: {nodedir.IdentityName, "lock", nodedir.AuditName, nodedir.AuditName + aside,
			"wal" + aside},
		three: {nodedir.IdentityName, "lock", nodedir.AuditName, "wal"},
	} {
		var got []string
		entries, err := os.ReadDir(dir)
		for _, e := range entries {
			got = append(got, e.Name())
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("there are %q, want %q (%v)", got, want, err)
		}
	}
	if kept, err := os.ReadFile(filepath.Join(one, nodedir.AuditName+aside)); string(kept) != earlier {
		t.Errorf("what an earlier recovery has left became %s, %v", kept, err)
	}
	first, _ := os.ReadFile(filepath.Join(one, nodedir.AuditName))
	if second, err := os.ReadFile(obstacle); string(first) != string(second) {
		t.Errorf("two directories tell %s and %s, %v", first, second, err)
	}
}

// checkRecovered looks at the log that goes on.
func checkRecovered(t *testing.T, dir string, plan Recovery) {
	t.Helper()
	data, err := Open(t.Context(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	st, err := data.Store.State(core.DefaultGroup)
	if err != nil || st.Last != (core.Position{Term: secondEra, Index: 5}) || st.Hard.Vote != 3 {
		t.Fatalf("got %+v, %v", st, err)
	}
	entries, err := data.Store.Entries(nil, core.DefaultGroup, 1, 6, 1<<20)
	if err != nil || len(entries) != 5 {
		t.Fatalf("got %d entries, %v", len(entries), err)
	}
	var audit nodedir.Audit
	if err := json.Unmarshal(entries[3].Data, &audit); err != nil || !audit.Recovered ||
		len(audit.Lost) != 3 || audit.Last.Index != 3 || entries[3].Kind != core.EntryNoop {
		t.Errorf("got audit %+v, %v", audit, err)
	}
	members, rest, err := core.DecodeMembership(entries[4].Data)
	if err != nil || len(rest) > 0 || membersText(members) != plan.After || entries[4].Time < 1<<62 {
		t.Errorf("got %v, %v, time %d", members, err, entries[4].Time)
	}
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	if err != nil || owner.Forming || owner.RestoredIndex != 0 {
		t.Errorf("got %+v, %v, want a node that is neither forming nor restored", owner, err)
	}
	told, err := os.ReadFile(filepath.Join(dir, nodedir.AuditName))
	if err != nil || !strings.Contains(string(told), `"lost":[2,4,5]`) {
		t.Errorf("got %s, %v", told, err)
	}
}

func TestRecoveryIsRefused(t *testing.T) {
	one, three := survivorForTest(t, 1, "c", 1), survivorForTest(t, 3, "c", 1)
	four, stray := survivorForTest(t, 4, "c", 1), survivorForTest(t, 3, "d", 1)
	locked, err := Lock(four)
	if err != nil {
		t.Fatal(err)
	}
	defer locked.Close()
	ids := func(ids ...core.NodeID) []core.NodeID { return ids }
	at := func(id core.NodeID) map[core.NodeID]core.Position {
		return map[core.NodeID]core.Position{id: {Term: 1, Index: 1}}
	}
	twin := survivorForTest(t, 1, "c", 1)
	for text, r := range map[string]RecoverRequest{
		"node 3 is not one of --survivors": {Dirs: []string{one, three}, Survivors: ids(1)},
		"the log of survivor 2 is unknown": {Dirs: []string{one}, Survivors: ids(1, 2)},
		"node 9, which is not a member":    {Dirs: []string{one}, Survivors: ids(1, 9), Held: at(9)},
		"recovery is not necessary; start them": {
			Dirs: []string{one, three}, Survivors: ids(1, 3, 4), Held: at(4)},
		`belongs to cluster "d", others to "c"`: {Dirs: []string{one, stray}, Survivors: ids(1, 3)},
		"is in use: stop the node first":        {Dirs: []string{four}, Survivors: ids(4)},
		"has no identity.json":                  {Dirs: []string{t.TempDir()}, Survivors: ids(1)},
		"is another directory of node 1":        {Dirs: []string{one, twin}, Survivors: ids(1)},
		"--confirm 0 does not match the current plan": {Dirs: []string{one}, Survivors: ids(1),
			Confirm: "0"},
	} {
		got, err := Recover(r)
		if !errors.Is(err, exit.ErrUsage) || !strings.Contains(err.Error(), text) || got.Done {
			t.Errorf("got %v, want %s", err, text)
		}
	}
}

// TestRecoveredLearnerGoesOnInItsTurn: its log ends with what an earlier recovery has appended.
func TestRecoveredLearnerGoesOnInItsTurn(t *testing.T) {
	one, three := survivorForTest(t, 1, "c", 1, 1, 1, 1, 1), survivorForTest(t, 3, "c", 1, 1, 2)
	r := RecoverRequest{Dirs: []string{one, three}, Survivors: []core.NodeID{1, 3}}
	plan, err := Recover(r)
	if err != nil {
		t.Fatal(err)
	}
	r.Confirm = plan.Confirm
	if _, err := Recover(r); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(one, "wal"), os.DirFS(filepath.Join(three, "wal"))); err != nil {
		t.Fatal(err)
	}
	r = RecoverRequest{Dirs: []string{one}, Survivors: []core.NodeID{1}}
	if plan, err = Recover(r); err != nil {
		t.Fatal(err)
	}
	r.Confirm = plan.Confirm
	for range 2 {
		if done, err := Recover(r); err != nil || !done.Done || done.After != plan.After {
			t.Fatalf("%+v, %v", done, err)
		}
	}
}

// TestDirectoryWhoseLogIsSetAsideHasHeldNothing lest its node misses that log.
func TestDirectoryWhoseLogIsSetAsideHasHeldNothing(t *testing.T) {
	one, three := survivorForTest(t, 1, "c", 1, 1, 2), survivorForTest(t, 3, "c", 1, 1)
	fsys := vfs.OS()
	held := nodedir.Runs{Format: 1, Last: 7, Reach: &nodedir.Reach{Term: 1, Index: 2}}
	if err := held.Write(fsys, three); err != nil {
		t.Fatal(err)
	}
	r := RecoverRequest{Dirs: []string{one, three}, Survivors: []core.NodeID{1, 3}}
	plan, err := Recover(r)
	if err != nil {
		t.Fatal(err)
	}
	r.Confirm = plan.Confirm
	if _, err := Recover(r); err != nil {
		t.Fatal(err)
	}
	runs, err := nodedir.ReadRuns(fsys, three)
	if err != nil || runs.Reach != nil || runs.Last != held.Last {
		t.Errorf("got %+v, %v, want run 7 without a log", runs, err)
	}
	if owner, err := nodedir.ReadIdentity(fsys, three); err != nil || owner.Disk == 0 {
		t.Errorf("got %+v, %v, want a disk of its own", owner, err)
	}
}

// TestPlanOfAnotherHostIsCarriedOut has a survivor elsewhere whose vote does not count, which only
// its host can see.
func TestPlanOfAnotherHostIsCarriedOut(t *testing.T) {
	r := RecoverRequest{
		Dirs: []string{survivorForTest(t, 1, "c", 1)}, Survivors: []core.NodeID{1, 3, 4},
		Held: map[core.NodeID]core.Position{3: {Term: 9, Index: 9}, 4: {Term: 1, Index: 1}},
	}
	var refused Recovery
	var err error
	for _, r.Confirm = range []string{"", "0"} {
		if refused, err = Recover(r); err == nil || !strings.Contains(err.Error(), "on its host") {
			t.Fatalf("with --confirm %q: got %v", r.Confirm, err)
		}
	}
	r.Confirm = (&recovery{Recovery: refused}).code()
	if done, err := Recover(r); err != nil || !done.Done || done.Start != 3 {
		t.Errorf("got %+v, %v", done, err)
	}
}

// TestSpareOnAnotherHostCanHaveTheNewestLog: no log names the disk of a learner.
func TestSpareOnAnotherHostCanHaveTheNewestLog(t *testing.T) {
	members := core.Membership{Placed: true, Members: []core.Member{
		{ID: 1, Role: core.Voter, Addr: "h:1", Disk: 11},
		{ID: 2, Role: core.Voter, Addr: "h:2", Disk: 12},
		{ID: 3, Role: core.Voter, Addr: "h:3", Disk: 13},
		{ID: 4, Role: core.Learner, Addr: "h:4"},
	}}
	r := RecoverRequest{
		Dirs: []string{survivorAmong(t, members, 3, "c", 1, 1)}, Survivors: []core.NodeID{3, 4},
		Held: map[core.NodeID]core.Position{4: {Term: 1, Index: 3}},
	}
	plan, err := Recover(r)
	if err != nil {
		t.Fatal(err)
	}
	r.Confirm = plan.Confirm
	if done, err := Recover(r); err != nil || !done.Done || done.Start != 4 {
		t.Errorf("got %+v, %v, want that node 4 goes on", done, err)
	}
}

// TestHostOfAnEmptySurvivorMakesThePlan: a node that has rejoined has no vote until it catches up.
func TestHostOfAnEmptySurvivorMakesThePlan(t *testing.T) {
	at := core.Position{Term: 1, Index: 2}
	plan, err := Recover(RecoverRequest{
		Dirs: []string{survivorForTest(t, 1, "c")}, Survivors: []core.NodeID{1, 3, 4},
		Held: map[core.NodeID]core.Position{3: at, 4: at},
	})
	if err != nil || plan.Start != 3 {
		t.Fatalf("got %+v, %v; want a plan that starts node 3", plan, err)
	}
}

// TestAnyHostWithoutAVoteMakesThePlan: the survivors on other hosts may have no votes either.
func TestAnyHostWithoutAVoteMakesThePlan(t *testing.T) {
	const backup = 99 // the RestoredIndex of survivorForTest
	for entries, isPlanned := range map[int]bool{0: true, backup: true, backup + 1: false} {
		dir := survivorForTest(t, 2, "c", slices.Repeat([]core.Term{1}, entries)...)
		at := core.Position{Term: 1, Index: 2}
		plan, err := Recover(RecoverRequest{
			Dirs: []string{dir}, Survivors: []core.NodeID{1, 2, 3, 4},
			Held: map[core.NodeID]core.Position{1: {Term: 2, Index: 5}, 3: at, 4: at},
		})
		if (err == nil) != isPlanned || isPlanned && plan.Start != 1 {
			t.Errorf("%d entries: got %+v, %v; want a plan: %v", entries, plan, err, isPlanned)
		}
	}
}

func TestSurvivorWithDiscoveryIsStartedAsUsual(t *testing.T) {
	dir := survivorForTest(t, 3, "c", 1, 1)
	if err := os.WriteFile(filepath.Join(dir, "..", nodedir.PathLockName), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	plan, err := Recover(RecoverRequest{Dirs: []string{dir}, Survivors: []core.NodeID{3}})
	steps := strings.Join(plan.Commands, "\n")
	if err != nil || strings.Contains(steps, "--id") || !strings.Contains(steps, "out of the DNS") {
		t.Errorf("got %v and the steps\n%s", err, steps)
	}
}

// secondEra is the first term after a recovery.
const secondEra = 1_000_000
