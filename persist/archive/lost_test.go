package archive_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// wantLost compares a part of the name of the lost backup; "" means that there is none.
func wantLost(t *testing.T, s core.BackupStatus, want string) {
	t.Helper()
	if (s.Lost == "") != (want == "") || !strings.Contains(s.Lost, want) {
		t.Errorf("at %v: got the lost backup %q, want %q", time.Since(midnight), s.Lost, want)
	}
}

// noting is a node that keeps its notes across restarts.
type noting struct {
	*archive.Scheduler
	notes []archive.Note
	stop  func()
}

func (n *noting) start(t *testing.T, b archive.Bucket, keep int, source archive.Node) {
	s := archive.NewScheduler(archive.Schedule{Bucket: b, Every: time.Hour, Keep: keep},
		slog.New(slog.DiscardHandler))
	s.Recall(n.notes)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx, source) })
	running.Go(func() {
		s.RunNotes(ctx, func(notes []archive.Note) error { n.notes = notes; return nil })
	})
	n.Scheduler, n.stop = s, func() { cancel(); running.Wait() }
}

// swap replaces the files of a store, and returns those that it had.
func (s *store) swap(files map[string]string) (had map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	had, s.files = s.files, files
	return had
}

func TestLostBackupIsReportedAcrossRestartsUntilItIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, n := newStore(), new(noting)
		n.start(t, b, 0, node{id: 2, leader: 1})
		pass(70 * time.Minute)
		n.stop()
		volume := b.swap(map[string]string{})
		n.start(t, b, 0, node{id: 2, leader: 1})
		pass(time.Minute)
		wantLost(t, n.Status(), "T0100")
		wantBackups(t, b, "01:10 by 2")

		n.stop()
		b.isDown.Store(true)
		n.start(t, b, 0, node{id: 2, leader: 2})
		pass(time.Minute)
		wantLost(t, n.Status(), "T0100")

		beneath := b.swap(volume)
		b.isDown.Store(false)
		pass(10 * time.Minute)
		wantLost(t, n.Status(), "T0110")
		wantBackups(t, b, "00:00 by 2", "01:00 by 2", "01:16 by 2")

		maps.Copy(beneath, b.swap(nil))
		b.swap(beneath)
		pass(5 * time.Minute)
		wantLost(t, n.Status(), "")
	})
}

func TestLostBackupIsReplacedOnceAndReportedUntilItWouldBePruned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		leader, _ := start(t, dir, 3, node{id: 1, leader: 1})
		start(t, dir, 3, node{id: 2, leader: 1})
		start(t, dir, 3, node{id: 3, leader: 1})
		pass(90 * time.Minute)
		if err := dir.Delete(t.Context(), leader.Status().Name); err != nil {
			t.Fatal(err)
		}
		pass(3 * time.Second)
		wantLost(t, leader.Status(), "T0100")
		wantBackups(t, dir, "00:00 by 2", "01:30 by 2")
		pass(80 * time.Minute)
		wantLost(t, leader.Status(), "T0100")
		wantBackups(t, dir, "00:00 by 2", "01:30 by 2", "02:00 by 2")
		pass(20 * time.Minute)
		wantLost(t, leader.Status(), "")
	})
}

func TestNoBackupIsLostByPruningAnOutageOrAnotherHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, n := newStore(), new(noting)
		start(t, b, 1, node{id: 2, leader: 1})
		n.start(t, b, 1, node{id: 3, leader: 1})
		pass(70 * time.Minute)
		n.stop()
		pass(3 * time.Hour)
		n.start(t, b, 30, node{id: 3, leader: 1}) // pruned under the former keep
		pass(time.Minute)
		wantLost(t, n.Status(), "")

		b.isDown.Store(true)
		pass(10 * time.Minute)
		wantLost(t, n.Status(), "")
		wantError(t, n.Scheduler, "down")

		n.stop()
		n.start(t, newStore(), 30, replica{node{id: 3, leader: 1}, 8})
		pass(time.Minute)
		wantLost(t, n.Status(), "")
	})
}

func TestNamedMachinesFollowALossOfTheDefaultMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		s, lead := startMachines(t, dir)
		go s.Run(t.Context(), node{id: 2, leader: 1})
		lead(machine(2, "orders", nil))
		pass(10 * time.Minute)
		if err := os.RemoveAll(string(dir) + "/machines"); err != nil {
			t.Fatal(err)
		}
		if err := dir.Delete(t.Context(), s.Status().Name); err != nil {
			t.Fatal(err)
		}
		pass(15 * time.Second)
		wantLost(t, *s.StatusOf(2), "T0000")
		wantBackups(t, dir.Folder("machines/orders"), "00:10 by 1")
	})
}

// TestRestoreReachesTheEndAfterAVolumeWasAway leaves pieces of the log beneath the mount point, but
// no backup: the volume is back before the turn of the only node that runs.
func TestRestoreReachesTheEndAfterAVolumeWasAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir() + "/backups"
		c := newCluster(t, hourly(archive.Dir(dir), 0), nil)
		c.work(60, time.Second)
		c.stops[2]()
		c.stops[3]()
		if err := errors.Join(os.Rename(dir, dir+".volume"), os.Mkdir(dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		c.work(15, time.Second)
		if err := errors.Join(os.RemoveAll(dir), os.Rename(dir+".volume", dir)); err != nil {
			t.Fatal(err)
		}
		c.work(30, time.Second)
		pass(10 * time.Second)
		b := c.schedule.Bucket
		found := coverageOf(t, b, newestIn(t, b).Name)
		isWhole := found.Unreachable == nil && int(found.Spans[0].Last) == len(c.log())
		if len(found.Spans) != 2 || !isWhole {
			t.Errorf("got %+v, want a new backup, and the log up to entry %d", found, len(c.log()))
		}
	})
}

func TestLocationHasOnlyTheParametersOfTheStore(t *testing.T) {
	for url, want := range map[string]string{
		"": "memory:", "s3://b?every=1h&keep=2": "memory:",
		"s3://b?log=on&endpoint=http://h": "memory:?endpoint=http%3A%2F%2Fh",
	} {
		if got := (archive.Schedule{Bucket: newStore(), URL: url}).Location(); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}
