package timekeeper

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// timed is a fake whose log has an entry of another time than the clock shows.
type timed struct {
	*fake
	last atomic.Int64
}

func (m *timed) LastTime() int64 { return m.last.Load() }

// TestFiresByTheTimeOfTheLog: a leader's clock was an hour fast once. Timers set since are due an
// hour from now by the wall clock, and fire when they should all the same.
func TestFiresByTheTimeOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &timed{fake: &fake{leads: true}}
		k := New(7, m)
		k.Start(m, m)
		defer k.Close()
		began := time.Now()
		ahead := began.Add(time.Hour)
		m.last.Store(ahead.UnixNano())
		m.at(ahead.Add(900 * time.Millisecond))
		advance(999 * time.Millisecond)
		if asked, _ := m.count(); asked != 0 {
			t.Fatalf("asked after %v, the timer is due after 1s", time.Since(began))
		}
		advance(2 * time.Millisecond)
		if _, fired := m.count(); fired != 1 {
			t.Errorf("got %d timers fired after %v, want 1", fired, time.Since(began))
		}
	})
}

// TestFastClockThatTheLeaderIgnoresDoesNotSpin: the leader stamps the time of the majority, which
// is an hour behind the wall clock.
func TestFastClockThatTheLeaderIgnoresDoesNotSpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &timed{fake: &fake{leads: true, silent: true, ahead: time.Hour}}
		k := New(7, m)
		k.Start(m, m)
		defer k.Close()
		m.last.Store(time.Now().UnixNano())
		m.at(time.Now().Add(10 * time.Second))
		advance(9999 * time.Millisecond)
		if asked, _ := m.count(); asked != 1 {
			t.Errorf("asked %d times before the timer is due, want 1", asked)
		}
		m.do(func() { m.silent = false })
		advance(2 * time.Millisecond)
		if _, fired := m.count(); fired != 1 {
			t.Errorf("got %d timers fired, want 1", fired)
		}
	})
}
