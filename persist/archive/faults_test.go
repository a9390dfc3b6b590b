package archive_test

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// plant stores a verified backup of node 3 that was made when its clock showed at.
func plant(t *testing.T, b archive.Bucket, at time.Duration, index core.Index) string {
	t.Helper()
	name := midnight.Add(at).Format("20060102T150405.000Z") + "-0000000000000007-node3.snap"
	var file bytes.Buffer
	if err := (node{id: 3, index: index}).Backup(t.Context(), &file); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{name, name + ".sha256"} {
		if err := b.Put(t.Context(), name, bytes.NewReader(file.Bytes())); err != nil {
			t.Fatal(err)
		}
	}
	return name
}

func TestNewestIsFoundByIndex(t *testing.T) {
	dir := archive.Dir(t.TempDir())
	plant(t, dir, 24*time.Hour, 5) // the clock was ahead
	plant(t, dir, time.Hour, 6)
	want := plant(t, dir, -24*time.Hour, 7) // and behind
	got, unreadable, err := archive.Newest(t.Context(), dir)
	if err != nil || len(unreadable) > 0 || len(got) != 1 || got[0].Name != want || got[0].Index != 7 {
		t.Errorf("got %+v, %v, %v, want %s", got, unreadable, err, want)
	}
	if err := dir.Put(t.Context(), want, strings.NewReader("damaged")); err != nil {
		t.Fatal(err)
	}
	got, unreadable, err = archive.Newest(t.Context(), dir)
	if err != nil || unreadable[want] == nil || len(got) != 1 || got[0].Index != 6 {
		t.Errorf("with a damaged file: got %+v, %v, %v", got, unreadable, err)
	}
}

func TestRetentionGoesByIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		plant(t, dir, 23*time.Hour, 5)
		plant(t, dir, -2*time.Hour, 6)
		plant(t, dir, -9*time.Hour, 7)
		s, _ := start(t, dir, 2, node{id: 2, leader: 1})
		pass(time.Minute)
		wantBackups(t, dir, "15:00 by 3", "00:00 by 2")
		want := plant(t, dir, -8*time.Hour, 1e6)
		pass(10 * time.Minute)
		if s.Status().Name != want {
			t.Errorf("got %+v, want %s", s.Status(), want)
		}
	})
}

func TestBackupOfAFastClockDoesNotCountForItsPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		plant(t, dir, time.Hour+time.Second, 5)
		start(t, dir, 0, node{id: 2, leader: 1})
		pass(90 * time.Minute)
		wantBackups(t, dir, "00:00 by 2", "01:00 by 2", "01:00 by 3")
	})
}

func wantError(t *testing.T, s *archive.Scheduler, want string) {
	t.Helper()
	if got := s.Status().Error; !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("at %v: got the error %q, want %q", time.Since(midnight), got, want)
	}
}

// hung is a bucket whose Put ignores its context, like a write to a lost network file system.
type hung struct {
	archive.Dir
	back chan struct{}
}

func (h hung) Put(ctx context.Context, name string, r io.Reader) error {
	archive.NoteRetry(ctx, io.ErrClosedPipe)
	<-h.back
	return h.Dir.Put(ctx, name, r)
}

func TestStalledBackupIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := hung{archive.Dir(t.TempDir()), make(chan struct{})}
		s, _ := start(t, bucket, 0, node{id: 2, leader: 1})
		pass(4 * time.Minute)
		wantError(t, s, "")
		pass(3 * time.Minute)
		wantError(t, s, "stalled")
		wantError(t, s, io.ErrClosedPipe.Error())
		close(bucket.back)
		synctest.Wait()
		wantError(t, s, "")
	})
}

func TestBackupThatIsNeverBegunIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, archive.Dir(t.TempDir()), 0, node{id: 2}) // it knows no leader
		pass(2 * time.Hour)
		wantError(t, s, "")
		pass(2 * time.Minute)
		wantError(t, s, "overdue")
	})
}

func TestMissingDirectoryIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "backups")
		s, _ := start(t, archive.Dir(dir), 0, node{id: 2, leader: 1})
		pass(time.Minute)
		wantError(t, s, "")
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		pass(2 * time.Second)
		wantError(t, s, dir+" is gone")
		pass(88 * time.Minute)
		wantError(t, s, dir+" is gone")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		pass(5 * time.Minute)
		wantLost(t, s.Status(), "T0000")
		pass(5 * time.Minute)
		wantError(t, s, "")
		wantBackups(t, archive.Dir(dir), "01:31 by 2")

		unmounted := archive.Dir(filepath.Join(t.TempDir(), "volume", "backups"))
		s, _ = start(t, unmounted, 0, node{id: 2, leader: 1})
		pass(10 * time.Minute)
		wantError(t, s, "volume was missing")
		wantBackups(t, unmounted, "01:39 by 2")
	})
}

func TestNodeWithoutALeaderReportsTheBackupsOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		cutOff, _ := start(t, dir, 0, node{id: 3})
		other, stop := start(t, dir, 0, node{id: 2, leader: 1})
		pass(200 * time.Minute)
		wantError(t, cutOff, "")
		if got, want := cutOff.Status().Name, other.Status().Name; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		stop()
		pass(200 * time.Minute)
		wantError(t, cutOff, "overdue")
	})
}

func TestBackupsReachBackAsFarAsTheScheduleSays(t *testing.T) {
	for every, want := range map[time.Duration][]string{
		time.Hour: {"02:00 by 2", "03:00 by 2", "04:00 by 2", "05:00 by 2"},
		15 * time.Minute: {
			"02:00 by 2", "03:00 by 2", "04:00 by 2", "05:00 by 2", "05:15 by 2", "05:30 by 2",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := archive.Dir(t.TempDir())
			schedule := archive.Schedule{Bucket: dir, Every: every, Keep: 2, Reach: 3 * time.Hour}
			s := archive.NewScheduler(schedule, slog.New(slog.DiscardHandler))
			go s.Run(t.Context(), node{id: 2, leader: 1})
			pass(5*time.Hour + 40*time.Minute)
			wantBackups(t, dir, want...)
		})
	}
}
