package archive_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

func always() bool { return true }

// closing is a Log that is closed after the first look.
type closing struct {
	member
	looks *atomic.Int64
}

func (c closing) Group() core.GroupStatus {
	if c.looks.Add(1) > 1 {
		return core.GroupStatus{}
	}
	return c.member.Group()
}

func TestFinishReportsTheEntriesOfAClosedReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, hourly(newStore(), 2), nil)
		pass(time.Minute)
		c.stop()
		c.write("not archived")
		var log strings.Builder
		s, m := archive.NewScheduler(c.schedule, slog.New(slog.NewTextHandler(&log, nil))), member{c, 1}
		s.Finish(t.Context(), archive.Machine{
			Node: m, Group: core.DefaultGroup, Log: closing{m, new(atomic.Int64)},
		}, always)
		if !strings.Contains(log.String(), "may lack the last writes") {
			t.Errorf("got the log %q, want an error", &log)
		}
	})
}

// slowSaver is a Node that counts the backups in progress.
type slowSaver struct {
	member
	saving *atomic.Int64
}

func (s slowSaver) Backup(ctx context.Context, w io.Writer) error {
	defer s.saving.Add(-1)
	if n := s.saving.Add(1); n > 2 {
		s.t.Errorf("got %d backups at once", n)
	}
	<-time.After(time.Second)
	return s.member.Backup(ctx, w)
}

func TestFinishSavesFewMachinesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const machines = 6
		b := newStore()
		s := archive.NewScheduler(hourly(b, 2), slog.New(slog.DiscardHandler))
		var drops sync.WaitGroup
		var saving atomic.Int64
		for g := range core.GroupID(machines) {
			m := member{&cluster{t: t, first: 1}, 1}
			m.elect(1)
			drops.Go(func() {
				s.Finish(t.Context(), archive.Machine{
					Node: slowSaver{m, &saving}, Group: 10 + g, Name: fmt.Sprint("m", g), Log: m,
				}, always)
			})
		}
		drops.Wait()
		if got := b.named(".sha256"); len(got) != machines {
			t.Errorf("got %q, want %d backups", got, machines)
		}
	})
}
