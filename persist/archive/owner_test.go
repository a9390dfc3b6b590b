package archive_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

const (
	unrestored  = 9  // a history that began empty, as the first one did
	knownByTerm = 10 // a restored one, whose node does not know the one before
)

// writer is the only node of a history, under a name.
type writer struct {
	member
	history core.HistoryID
	name    string
}

func (w writer) Status() core.NodeStatus {
	s := w.member.Status()
	s.History = &core.History{ID: w.history, After: w.history - 1}
	if w.history >= unrestored {
		s.History.After = 0
	}
	if w.history == knownByTerm {
		s.Groups[0].Term = s.Groups[0].Term.NextEra()
	}
	return s
}

func (w writer) Name(context.Context) string { return w.name }

// writes runs a history for two periods, and reports whether it has written to the store.
func writes(t *testing.T, b *store, history core.HistoryID, name string) bool {
	c := &cluster{t: t, first: 1}
	c.elect(1)
	w, schedule, before := writer{member{c, 1}, history, name}, hourly(b, 0), b.puts.Load()
	schedule.Writer = w
	s := archive.NewScheduler(schedule, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	go s.Run(ctx, w)
	go s.RunDirectory(ctx, w, func() (core.Index, []byte) { return 1, []byte("{}") })
	go s.RunLog(ctx, 1, func() []archive.Machine {
		return []archive.Machine{{Node: w, Group: core.DefaultGroup, Log: w}}
	})
	c.work(2, time.Hour)
	cancel()
	pass(time.Minute)
	if b.puts.Load() == before {
		wantError(t, s, "does not succeed; give this cluster another backup URL")
	}
	return b.puts.Load() > before
}

func TestOnlyASuccessorWritesToABucketWithBackups(t *testing.T) {
	type step struct {
		history core.HistoryID // zero: the name claims the bucket
		name    string
		writes  bool
	}
	for name, steps := range map[string][]step{
		"the same name":     {{1, "a", true}, {2, "a", true}},
		"another name":      {{1, "a", true}, {2, "b", false}, {1, "a", true}, {3, "a", true}},
		"no name":           {{1, "a", true}, {2, "", false}, {1, "", true}, {3, "a", true}},
		"an unknown owner":  {{1, "", true}, {2, "", false}, {2, "a", false}},
		"a late record":     {{1, "", true}, {1, "a", true}, {2, "a", true}},
		"a renamed cluster": {{1, "a", true}, {1, "b", true}, {2, "a", false}, {3, "b", true}},
		"a claim":           {{1, "a", true}, {0, "b", true}, {2, "b", true}, {3, "a", false}},
		"old hosts return":  {{1, "a", true}, {0, "b", true}, {1, "a", true}, {2, "b", true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, hasWritten := newStore(), map[core.HistoryID]bool{}
			for i, s := range steps {
				if s.history == 0 {
					if err := archive.Claim(t.Context(), b, s.name); err != nil {
						t.Fatal(err)
					}
					continue
				}
				err := archive.CheckSuccessor(t.Context(), b, s.name)
				if !hasWritten[s.history] && errors.Is(err, archive.ErrTaken) == s.writes {
					t.Errorf("%s, step %d: the check got %v", name, i, err)
				}
				if hasWritten[s.history] = writes(t, b, s.history, s.name); hasWritten[s.history] != s.writes {
					t.Errorf("%s, step %d: got writes %v, want %v", name, i, !s.writes, s.writes)
				}
			}
		})
	}
}

func TestClusterThatBeganEmptySucceedsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		for _, h := range []core.HistoryID{1, unrestored, 2, knownByTerm} {
			if got, want := writes(t, b, h, "a"), h != unrestored; got != want {
				t.Errorf("history %d: got writes %v, want %v", h, got, want)
			}
		}
	})
}

// unelected is a restored node before its first election.
type unelected struct{ writer }

func (u unelected) Status() core.NodeStatus {
	s := u.writer.Status()
	s.History = nil
	return s
}

func TestRestoredNodeNeitherWritesNorComplainsBeforeItsElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		writes(t, b, 1, "a")
		c := &cluster{t: t, first: 1}
		c.elect(1)
		w, schedule, before := unelected{writer{member{c, 1}, 2, "a"}}, hourly(b, 0), b.puts.Load()
		schedule.Writer, schedule.LogLag = w, time.Second
		var logged strings.Builder
		s := archive.NewScheduler(schedule, slog.New(slog.NewTextHandler(&logged, nil)))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.RunLog(ctx, 1, func() []archive.Machine {
			return []archive.Machine{{Node: w, Group: core.DefaultGroup, Log: w}}
		})
		if n := b.puts.Load() - before; n > 0 || logged.Len() > 0 {
			t.Errorf("got %d writes and the log %q, want neither", n, &logged)
		}
	})
}

// The nodes that a cluster has grown by may have a longer list than the first ones.
func TestEachNodeOfTheOwnerGivesAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStore()
		writes(t, b, 1, "a")
		const ofNode4 = "owner.10-0000000000000001-3e23e8160039594a-node4.owner" // the name b
		if err := b.Put(t.Context(), ofNode4, strings.NewReader("")); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]error{"a": nil, "b": nil, "c": archive.ErrTaken} {
			if got := archive.CheckSuccessor(t.Context(), b, name); !errors.Is(got, want) {
				t.Errorf("the name %s: got %v, want %v", name, got, want)
			}
		}
	})
}
