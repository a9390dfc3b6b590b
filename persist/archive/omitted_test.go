package archive_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// lose deletes the files whose names have a text.
func (s *store) lose(text string) {
	maps.DeleteFunc(s.files, func(name, _ string) bool { return strings.Contains(name, text) })
}

func TestLogIsFoundWithoutItsMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 0), nil)
		c.work(520, 6*time.Second) // a piece for each; a folder has 512
		c.stop()
		whole := maps.Clone(b.files)
		for _, lost := range []string{"-1.node1.run", ".run"} {
			b.lose(lost)
			c.wantWhole(1)
		}

		b.files = whole
		folder, _, _ := strings.Cut(b.named("-1.node1.run")[0], "node1.run")
		maps.DeleteFunc(b.files, func(name, _ string) bool {
			return strings.HasPrefix(name, folder) && strings.HasSuffix(name, ".log")
		})
		if err := coverageOf(t, b, newestIn(t, b).Name).Unreachable; !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("without the pieces of the last folder: got %v", err)
		}
	})
}

func TestNewerBackupIsNotPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, archive.Schedule{Bucket: b, Every: time.Hour}, nil)
		c.work(3, 30*time.Minute)
		c.stop()
		names := b.named(".snap")
		whole := b.files[names[1]]

		b.files[names[1]] = strings.Repeat("x", len(whole))
		if err := coverageOf(t, b, names[0]).Unreachable; !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("damaged: got %v", err)
		}
		b.lose(names[1] + ".sha256")
		for content, want := range map[string]string{whole: names[1], whole[:len(whole)-1]: names[0]} {
			b.files[names[1]] = content
			if got := coverageOf(t, b, newestIn(t, b).Name).Spans[0].Backup.Name; got != want {
				t.Errorf("not verified, with %d bytes: got %s, want %s", len(content), got, want)
			}
		}
	})
}

func TestLogOfAHistoryWithoutABackupIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 0), nil)
		c.work(3, 10*time.Second)
		c.stop()
		want := func(after int64, want core.HistoryID) {
			t.Helper()
			if got, err := archive.LaterHistory(t.Context(), b, after); got != want || err != nil {
				t.Errorf("got %v, %v, want %v", got, err, want)
			}
		}
		want(0, 0)
		b.lose(".snap")
		want(0, 7)
		want(time.Now().UnixNano(), 0)
	})
}

// mute is a store that gives no answer for one file.
type mute struct {
	*store
	name string
}

func (m mute) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if name == m.name {
		return nil, fmt.Errorf("%w: silence", archive.ErrNoAnswer)
	}
	return m.store.Get(ctx, name)
}

func TestStoreWithoutAnAnswerIsNotDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		c := newCluster(t, hourly(b, 0), nil)
		c.work(3, 30*time.Minute)
		c.stop()
		names := b.named(".snap")
		_, _, ofNewest := archive.Newest(t.Context(), mute{b, names[1]})
		_, ofCoverage := archive.ReadCoverage(t.Context(), mute{b, names[1]}, names[0])
		if !errors.Is(ofNewest, archive.ErrNoAnswer) || !errors.Is(ofCoverage, archive.ErrNoAnswer) {
			t.Errorf("got %v and %v", ofNewest, ofCoverage)
		}
	})
}
