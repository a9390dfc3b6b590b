package whole

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// backupOf saves a machine through a node.
func (h hosting) backupOf(id core.NodeID, machine string) []byte {
	h.t.Helper()
	var file bytes.Buffer
	h.Check(must(h.Host(id).Machine(h.t.Context(), machine)).Backup(h.t.Context(), &file))
	return file.Bytes()
}

// upload sends a backup to a node, in two pieces of which the last is repeated.
func (h hosting) upload(id core.NodeID, stream uint64, file []byte) {
	h.t.Helper()
	half := len(file) / 2
	for _, piece := range [][2]int{{0, half}, {half, len(file)}, {half, len(file)}} {
		h.Check(h.Ask(id, directory.Request{
			Verb: directory.Upload, Stream: stream, Offset: int64(piece[0]), Data: file[piece[0]:piece[1]],
		}, nil))
	}
}

func restoring(name string, stream uint64) directory.Request {
	return directory.Request{Verb: directory.Restore, Name: name, Stream: stream}
}

// wantFailure checks the text of an error.
func (h hosting) wantFailure(err error, text string) {
	h.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		h.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// filesOf returns the files of a node that match a pattern.
func (h hosting) filesOf(id core.NodeID, pattern string) []string {
	return must(filepath.Glob(filepath.Join(h.Host(id).Dir(), pattern)))
}

func TestMachineIsSavedAndRestoredUnderWrites(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 3)
		relay := h.outside(a)[0]
		var acknowledged atomic.Int64
		ctx, stop := context.WithCancel(t.Context())
		writer := must(h.Host(a.Leader).Machine(ctx, "a"))
		go func() { // ends with ctx
			for ctx.Err() == nil {
				if sum, err := writer.Call(ctx, "add", 1); err == nil {
					acknowledged.Store(sum.(int64))
				}
			}
		}()
		h.Pass(50 * time.Millisecond)
		before, file := acknowledged.Load(), h.backupOf(relay, "a")
		meta := must(backup.NewReader(bytes.NewReader(file), "file")).Meta()
		if meta.Name != "a" || meta.History != a.History || before == 0 {
			t.Errorf("got %+v after %d writes, want the name and %+v", meta, before, a.History)
		}
		h.upload(relay, 7, file)
		var begun, again directory.Group
		h.Check(h.Ask(relay, restoring("b", 7), &begun))
		stop()
		h.Check(h.Ask(relay, restoring("b", 7), &again))
		b := h.Settle().Find("b", directory.Ready)
		want := core.History{ID: b.History.ID, After: a.History.ID, From: meta.Snapshot.Index}
		if b.ID != begun.ID || b.ID != again.ID || b.History != want || want.ID == want.After {
			t.Errorf("got %+v, after %+v and %+v", b, begun, again)
		}
		sum := must(h.QueryOn(1, "b", "sum")).(int64)
		if sum < before {
			t.Errorf("got %d, want at least the %d writes before the backup", sum, before)
		}
		h.add(2, "b", int(sum)+1)

		h.upload(1, 8, file)
		h.wantFailure(h.Ask(2, restoring("c", 8), nil), "no such upload")
		h.wantFailure(h.Ask(1, restoring("a", 8), nil), "already exists")
		file[len(file)/2]++
		h.upload(1, 9, file)
		h.wantFailure(h.Ask(1, restoring("c", 9), nil), "checksum mismatch")
		left := slices.Concat(h.filesOf(1, "*/*.upload"), h.filesOf(relay, "*/*.upload"))
		if left != nil {
			t.Errorf("got %v, want no uploads", left)
		}
	})
}

func TestRestartDuringARestoreFailsItAndLeavesNothing(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 1)
		h.add(1, "a", 1)
		leader := h.Host(1).Group().Leader
		id, file := leader%3+1, h.backupOf(1, "a")
		seed := h.Host(id)
		h.upload(id, 7, file)
		h.upload(id, 8, file)

		// The node is killed when the directory has the group, before it learns that itself.
		h.Delay(h.Host(leader).IP, seed.IP, 20*time.Millisecond)
		asked := core.Request{Kind: core.RequestDirectory, Data: directory.Encode(restoring("b", 7))}
		go func(n *server.Node) { _, _ = n.Do(t.Context(), asked) }(seed.Node) // ends with the node
		var d directory.Directory
		for end := time.Now().Add(Patience); d.Find("b", directory.Creating) == nil; {
			h.Pass(time.Millisecond)
			if time.Now().After(end) {
				t.Fatal("the restore does not begin")
			}
			h.Check(h.Ask(leader, directory.Request{Verb: directory.List, Stale: true}, &d))
		}
		snapshots := fmt.Sprintf("snapshots/*%x*", uint64(d.Find("b", directory.Creating).ID))
		seed.Kill()
		if len(h.filesOf(id, snapshots)) != 1 {
			t.Fatal("the state was not written")
		}
		h.Heal()
		seed.Start()
		if left := slices.Concat(h.filesOf(id, snapshots), h.filesOf(id, "uploads/*")); left != nil {
			t.Errorf("got %v after the restart", left)
		}
		failures := h.Settle().Failures
		if len(failures) != 1 || !strings.Contains(failures[0].Reason, "restarted before") {
			t.Errorf("got %+v", failures)
		}
		h.wantFailure(h.Ask(id, restoring("b", 8), nil), "no such upload")
		h.upload(id, 9, file)
		h.Check(h.Ask(id, restoring("b", 9), nil))
		h.Settle()
		h.wantSum("b", 1)
	})
}

// TestBackupsChangeBetweenDefaultAndOtherMachines restores a machine as a cluster, that cluster's
// default machine as a machine, and that cluster as another.
func TestBackupsChangeBetweenDefaultAndOtherMachines(t *testing.T) {
	withHosting(t, Options{Nodes: 1}, func(t *testing.T, h hosting) {
		become := func(file []byte) {
			path := filepath.Join(h.Dir, "backup")
			h.Check(os.WriteFile(path, file, 0o600))
			h.Host(1).Kill()
			h.Restore([]core.NodeID{1}, path)
			h.Host(1).Start()
			if len(h.Directory().Groups) > 0 {
				t.Errorf("got %s", directory.Encode(h.Directory()))
			}
		}
		h.CreateMachine("a", adder, 1)
		h.add(1, "a", 1)
		become(h.backupOf(1, "a"))
		must(h.CallOn(1, core.DefaultMachine, "add", 1))
		h.CreateMachine("a", adder, 1)
		file := h.backupOf(1, core.DefaultMachine)
		h.upload(1, 7, file)
		h.Check(h.Ask(1, restoring("b", 7), nil))
		h.Settle()
		h.add(1, "b", 3)
		become(file)
		h.wantSum(core.DefaultMachine, 2)
	})
}

func TestLeadersMakeTheScheduledBackupsOfMachines(t *testing.T) {
	dir := archive.Dir(t.TempDir())
	schedule := func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: dir, Every: 2 * time.Second, Keep: 2}
	}
	withHosting(t, Options{Nodes: 3, Adjust: schedule}, func(t *testing.T, h hosting) {
		a := h.CreateMachine("a", adder, 3)
		h.add(1, "a", 1)
		betweenTwo := time.Now().Truncate(2 * time.Second).Add(9250 * time.Millisecond)
		h.Pass(time.Until(betweenTwo))
		list := must(archive.List(t.Context(), dir.Folder("machines/a")))
		list = slices.DeleteFunc(list, func(b archive.Backup) bool { return !b.Verified })
		if len(list) != 2 || !strings.HasSuffix(list[0].Name, fmt.Sprintf("%016x-node%d.snap",
			uint64(a.History.ID), a.Leader)) {
			t.Fatalf("got %+v, want two of node %d", list, a.Leader)
		}
		reported := func() *core.BackupStatus {
			var census directory.Census
			h.Check(h.Ask(1, directory.Request{Verb: directory.Survey}, &census))
			return census.Nodes[a.Leader-1].Replicas[0].Backup
		}
		if got := reported(); got == nil || got.Name != list[0].Name || got.Error != "" {
			t.Errorf("got %+v, want %s", got, list[0].Name)
		}
		folder := filepath.Join(string(dir), "machines", "a")
		h.Check(errors.Join(os.RemoveAll(folder), os.WriteFile(folder, nil, 0o600)))
		h.Pass(3 * time.Second)
		if reported().Error == "" {
			t.Errorf("got %+v without the folder", reported())
		}
	})
}

// TestFollowerSavesAMachineWhoseLeaderHasNoSchedule also cuts the follower off: it must not save
// its old state then.
func TestFollowerSavesAMachineWhoseLeaderHasNoSchedule(t *testing.T) {
	const every = 4 * time.Second
	dir, saver := archive.Dir(t.TempDir()), core.NodeID(0)
	schedule := func(c *server.Config) {
		if c.ID == saver {
			c.Backup = &archive.Schedule{Bucket: dir, Every: every}
		}
	}
	withFleet(t, 3, schedule, func(t *testing.T, f *fleet) {
		h := hosting{f.Cluster}
		leader := h.CreateMachine("a", adder, 3).Leader
		saver = leader%3 + 1
		h.Host(saver).Stop()
		h.Host(saver).Start()
		y := guarded(f)
		write := func() core.Index {
			reply, err := h.machine(leader, "a").Do(t.Context(), core.Request{
				Kind: core.RequestProbe, Credentials: &core.Credentials{Token: y.tokens["root"]},
			})
			h.Check(err)
			return reply.Index
		}
		saved := func() []archive.Backup {
			list := must(archive.List(t.Context(), dir.Folder("machines/a")))
			return slices.DeleteFunc(list, func(b archive.Backup) bool { return !b.Verified })
		}
		wantSaved := func(index core.Index) {
			t.Helper()
			h.Pass(3 * every)
			list := saved()
			if len(list) == 0 {
				t.Fatal("no backup was made")
			}
			file := must(os.ReadFile(filepath.Join(string(dir), "machines", "a", list[0].Name)))
			meta := must(backup.NewReader(bytes.NewReader(file), "")).Meta()
			if meta.Node != saver || meta.Snapshot.Index < index {
				t.Errorf("got entry %d of node %d, want %d of node %d", meta.Snapshot.Index, meta.Node,
					index, saver)
			}
		}
		wantSaved(write())
		y.says("root", "1", "cluster why", "nothing is wrong")

		f.isolate(saver)
		h.Pass(time.Second)
		index, before := write(), len(saved())
		h.Pass(3 * every)
		if len(saved()) != before {
			t.Errorf("cut off: got %d backups, want %d", len(saved()), before)
		}
		f.Heal()
		h.Pass(5 * time.Second)
		wantSaved(index)
	})
}
