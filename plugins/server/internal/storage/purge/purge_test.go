package purge

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/memory"
)

// store has a fixed state, and counts its erasures.
type store struct {
	core.Store
	state              core.State
	erasures, removals atomic.Uint64
	err                error
}

func (s *store) State(core.GroupID) (core.State, error) { return s.state, nil }

func (s *store) Erase(func(int) error) error {
	s.erasures.Add(1)
	return s.err
}

func (s *store) eraser() *Eraser {
	return NewEraser(EraserConfig{
		Log: slog.New(slog.DiscardHandler), Store: s, Removals: s.removals.Load,
		Period: func() time.Duration { return time.Minute },
	})
}

func TestStoreIsErasedAfterAStartAndAfterRemovals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(store)
		go s.eraser().Run(t.Context())
		after := func(d time.Duration, want uint64) {
			t.Helper()
			<-time.After(d)
			if s.erasures.Load() != want {
				t.Fatalf("got %d erasures, want %d", s.erasures.Load(), want)
			}
		}
		after(31*time.Second, 1)
		after(time.Hour, 1)
		s.removals.Add(1)
		after(20*time.Second, 1)
		after(11*time.Second, 2)
	})
}

func TestStoreThatFailsInAnErasureEndsTheNode(t *testing.T) {
	for failure, want := range map[error]bool{
		core.ErrSync: true, core.ErrPoisoned: true, core.ErrFull: false,
	} {
		e, hasEnded := (&store{err: failure}).eraser(), false
		e.config.End = func(error) { hasEnded = true }
		if err := e.Erase(t.Context()); err != failure || hasEnded != want {
			t.Errorf("%v: got %v; the node has ended: %t", failure, err, hasEnded)
		}
	}
}

// The archive may have yet to read the retained log, or the entries before the newest snapshot.
func TestPurgeRemovesNothingWhileTheArchiveIsBehindTheSnapshot(t *testing.T) {
	for _, at := range []core.Index{5, 9} {
		s := new(store)
		s.state.Snapshot.Index, s.state.Start.Index = at, at
		p := Purger{
			Store: s, Snapshots: new(memory.Snapshots), Eraser: s.eraser(),
			Status:       func(core.GroupID) core.GroupStatus { return core.GroupStatus{AppliedIndex: 9} },
			NeededFrom:   func(core.GroupID) core.Index { return 4 },
			Compact:      func(engine.Purge) { t.Error("the log is compacted") },
			DropRetained: func(core.GroupID, core.Index) error { return nil },
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := p.Purge(ctx, 1, 9); err == nil || !strings.Contains(err.Error(), "not archived") {
			t.Errorf("with a snapshot at %d: got %v", at, err)
		}
	}
}

func TestPurgeSaysWhatIsLeft(t *testing.T) {
	for want, c := range map[string]struct {
		applied, snapshot, start, needed core.Index
		err                              error
	}{
		"the replica has applied entry 8, want 9":                          {8, 0, 0, 0, nil},
		"the new snapshot is not finished, or not confirmed by a majority": {9, 5, 0, 0, nil},
		"the scheduled backups have not archived the entries yet":          {9, 9, 3, 4, nil},
		"the entries are kept for a replica that is behind":                {9, 9, 3, 10, nil},

		"full": {9, 9, 9, 0, errors.New("full")},
		"":     {9, 9, 9, 0, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &store{err: c.err}
			s.state.Snapshot.Index, s.state.Start.Index = c.snapshot, c.start
			p := Purger{
				Store: s, Snapshots: new(memory.Snapshots), Eraser: s.eraser(),
				Status: func(core.GroupID) core.GroupStatus {
					return core.GroupStatus{AppliedIndex: c.applied}
				},
				NeededFrom:   func(core.GroupID) core.Index { return c.needed },
				Compact:      func(engine.Purge) {},
				DropRetained: func(core.GroupID, core.Index) error { return nil },
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := p.Purge(ctx, 1, 9); (err == nil) != (want == "") || err != nil && err.Error() != want {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}
