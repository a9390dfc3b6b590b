package archive_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

var midnight = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// node is one of the nodes 1 to 3 of cluster 7.
type node struct {
	id, leader core.NodeID
	err        error
	index      core.Index // of its state; default: the seconds since the test began, plus 100
}

func (n node) Status() core.NodeStatus {
	return core.NodeStatus{Node: n.id, Cluster: 7, Groups: []core.GroupStatus{{
		Group: core.DefaultGroup, Leader: n.leader, AppliedIndex: 1,
		Members: []core.MemberStatus{{ID: 1}, {ID: 2}, {ID: 3}},
	}}}
}

func (n node) Backup(_ context.Context, to io.Writer) error {
	index := cmp.Or(n.index, 100+core.Index(time.Since(midnight)/time.Second))
	w, err := backup.NewWriter(to, backup.Meta{
		Cluster: 7, Node: n.id, Group: core.DefaultGroup, Snapshot: core.SnapshotMeta{
			Position: core.Position{Term: 1, Index: index}, Time: int64(index) * 1e9,
			Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter, Addr: "a:1"}}},
		},
	})
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, "state")
	return errors.Join(err, w.Close(), n.err)
}

// start makes hourly backups of a node. The clock of a test begins at midnight.
func start(t *testing.T, b archive.Bucket, keep int, n node) (*archive.Scheduler, func()) {
	s := archive.NewScheduler(archive.Schedule{Bucket: b, Every: time.Hour, Keep: keep},
		slog.New(slog.DiscardHandler))
	ctx, stop := context.WithCancel(t.Context())
	go s.Run(ctx, n)
	return s, stop
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// wantBackups compares the time and the node of all backups, the oldest first.
func wantBackups(t *testing.T, b archive.Bucket, want ...string) {
	t.Helper()
	list, err := archive.List(t.Context(), b)
	var got []string
	for _, b := range slices.Backward(list) {
		_, id, _ := strings.Cut(strings.TrimSuffix(b.Name, archive.Extension), "node")
		got = append(got, b.Time.Format("15:04 by ")+id)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestNodesTakeTurnsAndTheLeaderIsLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(filepath.Join(t.TempDir(), "new"))
		leader, _ := start(t, dir, 0, node{id: 1, leader: 1})
		_, stop2 := start(t, dir, 0, node{id: 2, leader: 1})
		_, stop3 := start(t, dir, 0, node{id: 3, leader: 1})
		pass(90 * time.Minute)
		if s := leader.Status(); time.Since(time.Unix(0, s.Last)) != 30*time.Minute || s.Bytes == 0 {
			t.Errorf("the leader reports %+v", s)
		}
		stop2()
		pass(time.Hour)
		stop3()
		pass(time.Hour)
		start(t, dir, 0, node{id: 2, leader: 1}) // a restart causes no additional backup
		pass(time.Hour)
		wantBackups(t, dir, "00:00 by 2", "01:00 by 2", "02:05 by 3", "03:10 by 1", "04:00 by 2")
	})
}

func TestNoBackupWithoutALeaderOrAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		start(t, dir, 0, node{id: 2})
		s, _ := start(t, dir, 0, node{id: 3, leader: 1, err: errors.New("cut off")})
		pass(time.Minute)
		wantBackups(t, dir)
		if got := s.Status(); got.Last != 0 || !strings.Contains(got.Error, "cut off") {
			t.Errorf("got %+v", got)
		}
	})
}

func TestOnlyOwnOldBackupsAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		const (
			foreign   = "19990101T110000.000Z-0000000000000008-node8.snap"
			abandoned = "19990101T120000.000Z-0000000000000007-node1.snap"
			future    = "20990101T130000.000Z-0000000000000007-node3.snap"
		)
		for _, name := range []string{
			"monday.snap", foreign, foreign + ".sha256", abandoned, future, future + ".sha256",
		} {
			if err := dir.Put(t.Context(), name, strings.NewReader("x")); err != nil {
				t.Fatal(err)
			}
		}
		s, _ := start(t, dir, 2, node{id: 2, leader: 1})
		pass(3 * time.Hour)
		wantBackups(t, dir, "11:00 by 8", "02:00 by 2", "03:00 by 2", "13:00 by 3")
		if files, err := os.ReadDir(string(dir)); len(files) != 9 {
			t.Errorf("got files %v, %v", files, err)
		}
		name, hash := s.Status().Name, sha256.New()
		if _, err := archive.Fetch(t.Context(), dir, name, hash); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(string(dir), name+".sha256"))
		if want := fmt.Sprintf("%x  %s\n", hash.Sum(nil), name); string(got) != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	})
}

// faulty is a bucket that changes what it stores, or fails, while it is broken.
type faulty struct {
	archive.Dir
	broken atomic.Bool
	fault  func(context.Context, []byte) ([]byte, error)
}

func (f *faulty) Put(ctx context.Context, name string, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err == nil && f.broken.Load() {
		data, err = f.fault(ctx, data)
	}
	return errors.Join(err, f.Dir.Put(ctx, name, bytes.NewReader(data)))
}

func TestFailedBackupReplacesNoGoodOne(t *testing.T) {
	for want, fault := range map[string]func(context.Context, []byte) ([]byte, error){
		"ends too early": func(_ context.Context, b []byte) ([]byte, error) { return b[:len(b)-1], nil },
		"short write": func(_ context.Context, b []byte) ([]byte, error) {
			return b[:9], io.ErrShortWrite
		},
		"checksum": func(_ context.Context, b []byte) ([]byte, error) {
			return bytes.Replace(b, []byte("state"), []byte("stale"), 1), nil
		},
		"SHA-256": func(ctx context.Context, _ []byte) ([]byte, error) {
			var other bytes.Buffer
			err := node{id: 3}.Backup(ctx, &other)
			return other.Bytes(), err
		},
		"deadline": func(ctx context.Context, _ []byte) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			bucket := &faulty{Dir: archive.Dir(t.TempDir()), fault: fault}
			s, _ := start(t, bucket, 1, node{id: 2, leader: 1})
			pass(time.Minute)
			good := s.Status()
			bucket.broken.Store(true)
			pass(2 * time.Hour)
			wantBackups(t, bucket, "00:00 by 2")
			got := s.Status()
			if got.Last != good.Last || got.Failures == 0 || !strings.Contains(got.Error, want) {
				t.Errorf("got %+v, want the error %q", got, want)
			}
			bucket.broken.Store(false)
			pass(5 * time.Minute)
			wantBackups(t, bucket, "02:05 by 2")
			if got := s.Status(); got.Error != "" {
				t.Errorf("after a success: got %+v", got)
			}
		})
	}
}
