package whole

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// withLostTenants has the machines a and b, each with the sum 1, in a cluster of three nodes.
// Restore keeps the list of the unrestored machines.
func withLostTenants(t *testing.T, adjust func(*server.Config), test func(hosting, operator)) {
	withHosting(t, Options{Nodes: 3, Script: adder, Adjust: adjust}, func(_ *testing.T, h hosting) {
		for _, name := range []string{"a", "b"} {
			h.CreateMachine(name, adder, 3)
			h.add(1, name, 1)
		}
		h.missesMachines = true
		test(h, operator(h))
	})
}

// restoreDefault replaces the cluster by nodes that have only the default machine of a backup.
func (h hosting) restoreDefault(source string, ids ...core.NodeID) {
	fleetOf(h.Cluster).loseDisks(ids, source, "OK")
}

// wantUnrestored checks the list that clients get.
func (h hosting) wantUnrestored(want ...string) {
	h.t.Helper()
	var got []string
	for _, g := range h.Directory().Unrestored {
		got = append(got, g.Name)
	}
	if !slices.Equal(got, want) {
		h.t.Fatalf("got the unrestored machines %v, want %v", got, want)
	}
}

// rewrite saves a backup with a changed description as DIR/NAME.
func (h hosting) rewrite(name string, file []byte, change func(*backup.Meta)) string {
	var changed bytes.Buffer
	in := must(backup.NewReader(bytes.NewReader(file), name))
	meta := in.Meta()
	change(&meta)
	out := must(backup.NewWriter(&changed, meta))
	must(io.Copy(out, in))
	path := filepath.Join(h.Dir, name)
	h.Check(errors.Join(out.Close(), os.WriteFile(path, changed.Bytes(), 0o600)))
	return path
}

func TestUnrestoredMachinesOutliveTheFounder(t *testing.T) {
	for _, level := range []core.FeatureLevel{core.LevelDirectory, core.NewestFeatureLevel()} {
		withLostTenants(t, nil, func(h hosting, o operator) {
			old := h.Directory().Find("b", directory.Ready)
			lower := func(m *backup.Meta) { m.Snapshot.Membership.Level = level }
			var saved bytes.Buffer
			h.Check(h.Host(1).Backup(h.t.Context(), &saved))
			h.rewrite("a.snap", h.backupOf(1, "a"), lower)
			h.rewrite("b.snap", h.backupOf(1, "b"), lower)
			h.restoreDefault(h.rewrite("default.snap", saved.Bytes(), lower), 1)
			for _, id := range []core.NodeID{2, 3} {
				h.Host(id).LoseDisk()
				h.join(id)
				h.Pass(5 * time.Second)
			}
			o.says("123", "machine restore a DIR/a.snap --replicas 3", "OK")
			h.Host(1).Kill()
			h.Pass(10 * time.Second)

			h.wantUnrestored("b")
			if got := h.Directory().Awaited("b"); got.History != old.History {
				t.Errorf("got %+v, want the history of %+v", got, old)
			}
			if got := h.Host(2).Group().FeatureLevel; got != max(level, core.ServedLevel) {
				t.Errorf("got the feature level %d, from a backup of level %d", got, level)
			}
			o.says("23", "cluster why", "the restored cluster lacks machine b")
			o.says("23", "machine restore b DIR/b.snap --replicas 1", "OK")
			h.wantSum("b", 1)
			o.says("23", "machine drop b --confirm b", "OK")
			h.wantUnrestored()
		})
	}
}

func TestUnrestoredMachineIsNeitherMissingNorFree(t *testing.T) {
	withLostTenants(t, nil, func(h hosting, o operator) {
		o.says("123", "cluster snapshot save DIR/all.tar --all", "OK")
		h.restoreDefault(h.Dir+"/all.tar", 1, 2, 3)
		if notes := must(nodedir.ReadUnrestored(vfs.OS(), h.Host(1).Dir())); len(notes) > 0 {
			t.Errorf("the file has %v, which belong into the state", notes)
		}
		const waits = "machine a is not restored yet"
		for _, line := range []string{
			"machine drop a --confirm a", "machine create a --script kv", "machine set a --replicas 1",
			"machine create a --like default", "query sum --on-machine a",
		} {
			o.says("123", line, waits)
		}
		o.says("123", "machine create c --like a", "the template a is not restored yet")
		o.says("123", "machine list --state unrestored", "b     unrestored")
		f := fleetOf(h.Cluster)
		for _, r := range [][3]string{
			{"GET", "/v1/machines/a/queries/sum"}, {"GET", "/v1/machines/a"},
			{"DELETE", "/v1/machines/a"}, {"PUT", "/v1/machines/a", `{"like":"default"}`},
		} {
			if status, body := f.http(2, r[0], r[1], r[2]); status != 503 || !strings.Contains(body, waits) {
				t.Errorf("%v: got %d %s, want 503 and %q", r, status, body, waits)
			}
		}
		to := h.connect("")
		defer to.Close()
		_, err := to.DeprovisionMachine(h.t.Context(), "a")
		h.wantFailure(err, waits)
		h.wantUnrestored("a", "b")

		o.says("123", "machine drop c --confirm c --unrestored", "there is no unrestored machine c")
		for _, name := range []string{"a", "b"} {
			o.says("123", "machine drop "+name+" --unrestored --confirm "+name, "OK")
		}
		o.says("123", "machine create a --like default", "OK")
		o.says("123", "machine drop a --confirm a --unrestored", "machine a exists")
		if got := o.run("123", "cluster why"); strings.Contains(got, "machines_not_restored") {
			t.Errorf("after giving up: got %s", got)
		}
	})
}

func TestBackupsNameUnrestoredMachines(t *testing.T) {
	dir := archive.Dir(t.TempDir())
	withLostTenants(t, func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: dir, Every: 10 * time.Second, Keep: 1}
	}, func(h hosting, o operator) {
		h.Pass(30 * time.Second)
		old := h.Directory().Find("b", directory.Ready)
		o.says("123", "cluster snapshot save DIR/a.snap --on-machine a", "OK")
		h.restoreDefault("file://"+string(dir), 1, 2, 3)
		o.says("123", "machine restore a DIR/a.snap", "OK")
		h.Pass(time.Minute) // several rounds of pruning

		newest, _, err := archive.Newest(h.t.Context(), dir)
		h.Check(err)
		at := slices.IndexFunc(newest, func(b archive.Backup) bool {
			return b.History == h.Host(1).Status().History.ID.String()
		})
		listed := must(backupurl.ReadCluster(h.t.Context(), dir, newest[at].Name)).Machines
		if len(listed) != 2 || listed[1].State != directory.Unrestored {
			t.Fatalf("the scheduled backup lists %s, want b as unrestored", directory.Encode(listed))
		}
		want := backupurl.Want{Name: "b", History: listed[1].History.ID}
		if _, err := backupurl.Locate(h.t.Context(), "file://"+string(dir), want); err != nil {
			t.Errorf("the backup of b: %v", err)
		}
		o.says("123", "cluster snapshot save DIR/all.tar --all", "it would lack b;")
		o.says("123", "cluster snapshot save DIR/all.tar --partial", "PARTIAL")

		fleetOf(h.Cluster).loseDisks([]core.NodeID{1, 2, 3}, h.Dir+"/all.tar.partial", "OK", "--partial")
		h.wantUnrestored("a", "b")
		if got := h.Directory().Awaited("b"); got.History != old.History {
			t.Errorf("after a second restore: got %+v, want the history of %+v", got, old)
		}
		o.says("123", "machine restore b file://"+string(dir), "OK")
		h.wantSum("b", 1)
	})
}

// With several members, the changes after the backup of the default machine are not in the state.
func TestUnrestoredMachinesAreThoseOfTheNewestList(t *testing.T) {
	for _, ids := range [][]core.NodeID{{1}, {1, 2, 3}} {
		dir := archive.Dir(t.TempDir())
		withLostTenants(t, func(c *server.Config) {
			c.Backup = &archive.Schedule{Bucket: dir, Every: time.Minute}
		}, func(h hosting, o operator) {
			h.Pass(70 * time.Second)
			o.says("123", "machine drop a --confirm a", "OK")
			h.CreateMachine("c", adder, 3)
			h.Pass(5 * time.Second)
			h.restoreDefault("file://"+string(dir), ids...)
			h.Pass(10 * time.Second)
			h.wantUnrestored("b", "c")
			o.says("1", "machine create c --script kv", "machine c is not restored yet")
			notes := must(nodedir.ReadUnrestored(vfs.OS(), h.Host(1).Dir()))
			if isAlone := len(ids) == 1; isAlone != (len(notes) == 0) || len(notes) > 1 {
				t.Errorf("with the members %v, the file has %v", ids, notes)
			}
		})
	}
}

func TestRestoreSetsTheTimeOfAMachineBack(t *testing.T) {
	withLostTenants(t, nil, func(h hosting, o operator) {
		h.rewrite("ahead.snap", h.backupOf(1, "a"), func(m *backup.Meta) {
			m.Snapshot.Time += int64(24 * time.Hour)
		})
		o.says("123", "machine restore kept DIR/ahead.snap", "keeps its time")
		got := o.run("123", "machine restore reset DIR/ahead.snap --reset-time")
		if !strings.Contains(got, "OK") || strings.Contains(got, "keeps its time") {
			t.Errorf("got %s, want OK without a warning", got)
		}
		o.says("123", "machine restore then --of a --before 9 --reset-time", "needs a backup")
		for name, isAhead := range map[string]bool{"kept": true, "reset": false} {
			h.add(1, name, 2)
			if ahead := h.aheadOf(name); isAhead != (ahead > time.Hour) {
				t.Errorf("the log of %s is %v ahead", name, ahead)
			}
		}
	})
}

func TestRestoreOfAllSetsTheTimeOfEachMachineBack(t *testing.T) {
	withLostTenants(t, nil, func(h hosting, o operator) {
		for _, ahead := range []time.Duration{24 * time.Hour, 0} {
			o.each(func(host *Host) { host.SetClock(ahead) }, 1, 2, 3)
			h.Pass(5 * time.Second)
			must(callOnce(h.limit(), h.machine(1, "a"), "add", 1))
		}
		o.says("123", "cluster snapshot save DIR/all.tar --all", "OK")
		o.each((*Host).Kill, 1, 2, 3)
		said := h.Restore([]core.NodeID{1, 2, 3}, h.Dir+"/all.tar", "--reset-time")
		if !strings.Contains(said, " --reset-time\n") {
			t.Errorf("got %s, want a command with --reset-time", said)
		}
		o.each((*Host).Start, 1, 2, 3)
		h.Pass(5 * time.Second)
		o.says("123", "machine restore --all DIR/all.tar --reset-time", "OK restored=2")
		h.add(1, "a", 4)
		if ahead := h.aheadOf("a"); ahead > time.Minute {
			t.Errorf("the log is %v ahead", ahead)
		}
	})
}

// aheadOf returns how far the log of a machine is ahead of the clock.
func (h hosting) aheadOf(name string) time.Duration {
	meta := must(backup.NewReader(bytes.NewReader(h.backupOf(1, name)), name)).Meta()
	return time.Duration(meta.Snapshot.Time - meta.Taken)
}
