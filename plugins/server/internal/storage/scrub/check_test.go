package scrub

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// snapshotStore is a store that has only a snapshot.
type snapshotStore struct {
	core.Store
	state core.State
}

func (s *snapshotStore) State(core.GroupID) (core.State, error) { return s.state, nil }

func TestCheckClosesASnapshotThatWasReplaced(t *testing.T) {
	const size, replacedAt, chunk = 32 << 20, 4 << 20, 64 << 10
	for isReplaced, want := range map[bool]int{false: size, true: replacedAt + chunk} {
		synctest.Test(t, func(t *testing.T) {
			store, read := &snapshotStore{}, 0
			store.state.Snapshot.Index = 1
			check := func(_ core.GroupID, _ core.SnapshotMeta, pace func(int) error) (err error) {
				for ; read < size && err == nil; read += chunk {
					if isReplaced && read == replacedAt {
						store.state.Snapshot.Index++
					}
					err = pace(chunk)
				}
				return err
			}
			isOpen := func(core.GroupID) bool { return true }
			s := New(Config{Store: store, IsOpen: isOpen, CheckSnapshot: check})
			s.pacer = newPacer(t.Context())
			if err := s.checkSnapshot(1, store.state.Snapshot); err != nil || read != want {
				t.Errorf("replaced %v: got %v after %d bytes, want nil after %d", isReplaced, err, read, want)
			}
		})
	}
}

func TestIncompleteCheckIsRepeatedSoon(t *testing.T) {
	s := New(Config{Period: 30 * time.Second})
	pause := s.config.Period
	for i, c := range []struct {
		unchecked int
		want      time.Duration
	}{{0, 30}, {1, 10}, {1, 20}, {1, 30}, {1, 30}, {0, 30}, {1, 10}} {
		s.status.Unchecked = make([]string, c.unchecked)
		if pause = s.nextPause(pause); pause != c.want*time.Second {
			t.Errorf("check %d: got a pause of %v, want %d s", i, pause, c.want)
		}
	}
}

func TestDamageIsTheSameByItsPlaceAndNotByItsText(t *testing.T) {
	at := func(path string, offset int64, i core.Index, text string) core.Damage {
		err := &core.CorruptError{Path: path, Offset: offset, Err: errors.New(text)}
		return core.Damage{Err: err, Group: 1, Index: i}
	}
	for other, want := range map[core.Damage]bool{
		at("a", 8, 3, "short"): true, at("b", 8, 3, "sum"): false, at("a", 9, 3, "sum"): false,
		at("a", 8, 4, "sum"): false, {Err: core.ErrCorrupt, Group: 1, Index: 3}: false,
	} {
		if got := isSamePlace(at("a", 8, 3, "sum"), other); got != want {
			t.Errorf("%+v: got %t, want %t", other, got, want)
		}
	}
}
