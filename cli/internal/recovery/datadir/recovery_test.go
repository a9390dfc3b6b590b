package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// secondEra is the first term after a recovery.
const secondEra = 1_000_000

// snapshotForTest makes the directory of a node of three, with so many entries of the default
// machine and of the machine orders.
func snapshotForTest(t *testing.T, node core.NodeID, entries, orders int) string {
	t.Helper()
	dir, owner := t.TempDir(), nodedir.NewIdentity(node, "c", "wal").WithReplicas()
	owner.History.ID, owner.RestoredIndex = 5, 99
	runs := nodedir.Runs{Last: 9, Heard: map[core.NodeID]nodedir.PeerRun{node%3 + 1: {Run: 7}}}
	runs.Older = core.OlderCopy{Node: node, Disk: owner.Disk, Witness: 3}
	noError(t, errors.Join(owner.Write(vfs.OS(), dir), runs.Write(vfs.OS(), dir),
		nodedir.Replicas{Replicas: replicasForTest[:1]}.Write(vfs.OS(), dir)))
	store, err := Stores(nil).open(owner, "wal", filepath.Join(dir, "wal"))
	noError(t, err)
	for g, n := range map[core.GroupID]int{core.DefaultGroup: entries, 7: orders} {
		m := core.Membership{Placed: true, Level: core.FeatureLevel5}
		if g != core.DefaultGroup {
			m.Epoch = 1
		}
		for id := core.NodeID(1); id <= 3; id++ {
			m.Members = append(m.Members, core.Member{
				ID: id, Role: core.Voter, Addr: core.Addr(fmt.Sprint("old:", id)), Disk: core.DiskID(id),
			})
		}
		u := core.Update{
			Group: g, Install: &core.SnapshotMeta{Membership: m},
			Hard: core.HardState{Term: core.Term(node)},
		}
		for i := range core.Index(n) {
			at := core.Position{Term: 1, Index: i + 1}
			u.Entries = append(u.Entries, core.Entry{Position: at, Kind: core.EntryNoop, Time: int64(i)})
		}
		noError(t, store.Write([]core.Update{u}))
	}
	noError(t, store.Close())
	return dir
}

// snapshotsForTest has the newest default machine on nodes 2 and 3, and the newest orders on 1.
func snapshotsForTest(t *testing.T) []string {
	return []string{
		snapshotForTest(t, 1, 3, 9), snapshotForTest(t, 2, 6, 4), snapshotForTest(t, 3, 6, 8),
	}
}

// confirmed returns a request with the code of its plan.
func confirmed(t *testing.T, paths ...string) RecoverRequest {
	t.Helper()
	r := RecoverRequest{Paths: paths, Addresses: map[core.NodeID]core.Addr{1: "new:1"}}
	plan, err := Recover(r)
	noError(t, err)
	r.Confirm = plan.Confirm
	return r
}

// checkCluster checks the directories of snapshotsForTest afterwards, and returns the history.
func checkCluster(t *testing.T, dirs []string) core.HistoryID {
	t.Helper()
	var all []Description
	for i, dir := range dirs {
		d, err := Describe(dir, nil)
		noError(t, err)
		all = append(all, d)
		owner, _ := nodedir.ReadIdentity(vfs.OS(), dir)
		runs, _ := nodedir.ReadRuns(vfs.OS(), dir)
		if owner.History != (core.History{ID: all[0].History, After: 5, From: 6}) || owner.ID == 5 ||
			owner.RestoredIndex != 0 ||
			runs.Older.Node != 0 || runs.Disk != owner.Disk || runs.Heard[d.Node%3+1].Run != 0 {
			t.Errorf("node %d: got %+v, %+v", d.Node, owner, runs)
		}
		m, _, _ := core.DecodeMembership(d.Logs[0].Members)
		if i > 0 && (m.Members[i].Disk != owner.Disk || m.Members[0].Addr != "new:1" ||
			membersText(m) != "voters=2,3 learners=1 joining=1" || m.Level != core.LevelContinued) {
			t.Errorf("node %d has the members %+v", d.Node, m)
		}
		if aside, _ := filepath.Glob(filepath.Join(dir, "wal.before-*")); len(aside) != 1 {
			t.Errorf("node %d has set aside %v", d.Node, aside)
		}
	}
	orders := all[0].log(7)
	if all[0].Logs[0].Last.Index != 0 ||
		all[1].Logs[0].Last != (core.Position{Term: secondEra, Index: 9}) ||
		!reflect.DeepEqual(all[1].Logs, all[2].Logs) || len(all[1].Logs) != 1 ||
		orders.Last != (core.Position{Term: secondEra, Index: 10}) || orders.History == 70 {
		t.Errorf("got the logs %+v", all)
	}
	return all[0].History
}

func TestRecoveryIsFinishedAfterACrashAtAnyStep(t *testing.T) {
	crash, histories := errors.New("crash"), map[core.HistoryID]bool{}
	for steps := 0; ; steps++ {
		dirs, left := snapshotsForTest(t), steps
		r := confirmed(t, dirs...)
		r.beforeStep = func() error {
			if left--; left < 0 {
				return crash
			}
			return nil
		}
		_, err := Recover(r)
		if err != nil && steps > 0 {
			checkUnfinished(t, r, dirs, steps)
		}
		r.beforeStep = nil
		if errors.Is(err, crash) {
			_, err = Recover(r)
		}
		noError(t, err)
		histories[checkCluster(t, dirs)] = true
		if len(histories) != steps+1 {
			t.Fatal("two clusters of the same snapshots have the same history")
		}
		if left >= 0 {
			return
		}
	}
}

// checkUnfinished checks that nothing but the whole command uses a directory that has the plan.
func checkUnfinished(t *testing.T, r RecoverRequest, dirs []string, steps int) {
	t.Helper()
	at := 2 * min(steps/3, 1) // the first to get the plan, or the last to lose it
	_, startErr := server.Start(t.Context(), server.Config{
		ID: core.NodeID(at + 1), Cluster: "c", Dir: dirs[at],
	})
	_, rejoinErr := Rejoin(dirs[at], nil)
	_, planErr := Recover(RecoverRequest{Paths: dirs})
	for _, err := range []error{startErr, rejoinErr, planErr} {
		if !errors.Is(err, nodedir.ErrPending) || !strings.Contains(err.Error(), r.Confirm) {
			t.Errorf("after %d steps: got %v", steps, err)
		}
	}
	r.Paths, r.beforeStep = dirs[at:at+1], nil
	if _, err := Recover(r); !errors.Is(err, exit.ErrUsage) {
		t.Errorf("one directory after %d steps: got %v", steps, err)
	}
}

// describeEach returns the files with the descriptions of some directories.
func describeEach(t *testing.T, dirs []string) (files []string) {
	for i, dir := range dirs {
		d, err := Describe(dir, nil)
		noError(t, err)
		files = append(files, filepath.Join(t.TempDir(), "node.json"))
		write(t, files[i], string(encode(d)))
	}
	return files
}

func TestEachHostCarriesOutTheSamePlan(t *testing.T) {
	dirs := snapshotsForTest(t)
	again := filepath.Join(t.TempDir(), "again")
	noError(t, os.CopyFS(again, os.DirFS(dirs[0])))
	files := describeEach(t, dirs)
	r := confirmed(t, files...)
	for _, dir := range slices.Concat(dirs, dirs[:1]) { // the last time changes nothing
		r.Paths = append(slices.Clone(files), dir)
		_, err := Recover(r)
		noError(t, err)
	}
	checkCluster(t, dirs)
	r.Paths = append(files, again)
	if _, err := Recover(r); !errors.Is(err, exit.ErrUsage) {
		t.Errorf("another copy with the same descriptions: got %v", err)
	}
}

func TestCopyContinuesNoHistory(t *testing.T) {
	r := RecoverRequest{Paths: snapshotsForTest(t)[:1], Copy: "staging"}
	plan, err := Recover(r)
	noError(t, err)
	r.Confirm = plan.Confirm
	done, err := Recover(r)
	noError(t, err)
	owner, _ := nodedir.ReadIdentity(vfs.OS(), r.Paths[0])
	replicas, _ := readReplicas(r.Paths[0])
	if owner.Cluster != "staging" || owner.CopyOf != core.ClusterIDOf("c") || owner.After != 0 ||
		replicas[0].History.After != 0 || replicas[0].History.ID == 70 || len(done.Lost) != 2 {
		t.Errorf("got %+v, %+v, %+v", owner, replicas, done)
	}
}

func TestRecoveryIsRefused(t *testing.T) {
	dirs, other := snapshotsForTest(t), snapshotForTest(t, 3, 1, 1)
	owner, _ := nodedir.ReadIdentity(vfs.OS(), other)
	owner.History.ID++
	noError(t, owner.Write(vfs.OS(), other))
	stale := describeEach(t, dirs[:2])
	describeEach(t, dirs[:1])
	text := filepath.Join(t.TempDir(), "text")
	write(t, text, "{}")
	type addresses = map[core.NodeID]core.Addr
	for want, r := range map[string]RecoverRequest{
		"another directory of node 3":   {Paths: []string{dirs[2], other}},
		"another description of node 1": {Paths: []string{stale[0], stale[0]}},
		"a recovery lies between":       {Paths: []string{dirs[0], other}},
		"belongs to cluster":            {Paths: []string{dirs[0], survivorForTest(t, 2, "d", 1)}},
		"node 4 is not a member":        {Paths: []string{dirs[0], survivorForTest(t, 4, "c", 1)}},
		"neither a data directory nor":  {Paths: []string{text}},
		"described again":               {Paths: []string{stale[0], dirs[0]}},
		"other hosts need":              {Paths: []string{stale[0], dirs[2]}},
		"the name of the original":      {Paths: dirs, Copy: "c"},
		"no directory of node 4":        {Paths: dirs, Addresses: addresses{4: "h:1"}},
		"would both have old:2":         {Paths: dirs, Addresses: addresses{1: "old:2"}},
		"does not match":                {Paths: dirs, Confirm: "00000000"},
	} {
		_, err := Recover(r)
		if !errors.Is(err, exit.ErrUsage) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
