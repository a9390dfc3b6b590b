package effects

import (
	"bufio"
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// said is an encoded event: [topic, 1].
func said(topic string) []byte {
	return append(append([]byte{0x92, 0xa0 | byte(len(topic))}, topic...), 1)
}

// reread writes events and timers to a snapshot and reads them again. The calls of timers are right
// unless they are empty arrays.
func reread(t *testing.T, s *Store) (*state.Space, error) {
	t.Helper()
	var body bytes.Buffer
	if _, err := s.Space().View().WriteTo(&body); err != nil {
		t.Fatal(err)
	}
	return Read(bufio.NewReader(&body), func(call []byte) error {
		if call[0] == 0x90 {
			return errors.New("no name")
		}
		return nil
	})
}

func TestStoreKeepsWhatWasCommitted(t *testing.T) {
	s := New()
	var told []string
	s.OnEvents(func(events []Event) {
		for _, e := range events {
			told = append(told, e.Topic)
		}
	})
	s.Begin(7)
	for _, topic := range []string{"a", "b"} {
		if err := s.Emit(said(topic)); err != nil {
			t.Fatal(err)
		}
	}
	mark := s.Mark()
	_ = s.Emit(said("undone"))
	_, _ = s.Schedule(1, []byte{0x91, 0xa1, 'x'})
	s.Rollback(mark)
	id, err := s.Schedule(20, []byte{0x91, 0xa1, 'y'})
	if err != nil {
		t.Fatal(err)
	}
	s.Commit()
	s.Notify()
	if !slices.Equal(told, []string{"a", "b"}) || s.NextTimer() != 20 {
		t.Errorf("told %q, next timer at %d", told, s.NextTimer())
	}
	space, err := reread(t, s)
	if err != nil {
		t.Fatal(err)
	}
	restored := New()
	restored.Replace(space)
	if restored.Digest() != s.Digest() || restored.NextTimer() != 20 {
		t.Errorf("restored: digest %x, next timer at %d", restored.Digest(), restored.NextTimer())
	}
	for e := range Events(restored.Live(), 7, 1) {
		if e.Index != core.Index(7) || e.Number != 1 || e.Topic != "b" {
			t.Errorf("got event %v", e)
		}
	}
	if _, ok := restored.TakeDue(19); ok {
		t.Error("the timer is due too early")
	}
	if got, ok := restored.TakeDue(20); got.ID != id || string(got.Call[2:]) != "y" || !ok {
		t.Errorf("took %v, %q, %t", got.ID, got.Call, ok)
	}
	if restored.NextTimer() != Never {
		t.Errorf("next timer at %d, want none", restored.NextTimer())
	}
}

// TestReadRefusesWhatNobodyWrote damages a snapshot's events and timers in every rule.
func TestReadRefusesWhatNobodyWrote(t *testing.T) {
	event, due := appendEventKey(nil, 1, 0), TimerID{5, 1, 0}.appendKey(nil)
	call := []byte{0x91, 0xa1, 'x'}
	for name, damage := range map[string]func(s *state.Space){
		"lost no index":   func(s *state.Space) { s.Set(eventsAt, lostKey(), []byte{0xc0}) },
		"event key":       func(s *state.Space) { s.Set(eventsAt, event[:5], said("t")) },
		"event integer":   func(s *state.Space) { s.Set(eventsAt, state.IntegerKey(nil, 4), []byte{1}) },
		"event not array": func(s *state.Space) { s.Set(eventsAt, event, []byte{1}) },
		"event topic":     func(s *state.Space) { s.Set(eventsAt, event, []byte{0x92, 1, 1}) },
		"timer key":       func(s *state.Space) { s.Set(timersAt, due[:9], call) },
		"timer no call":   func(s *state.Space) { s.Set(timersAt, due, []byte{0x90}) },
		"timer for ever": func(s *state.Space) {
			s.Set(timersAt, TimerID{Never, 1, 0}.appendKey(nil), call)
		},
		"timer large": func(s *state.Space) {
			long := strings.Repeat("x", MaxTimerCall)
			s.Set(timersAt, due, append([]byte{0x91, 0xdb, 0, 1, 0, 0}, long...))
		},
	} {
		s := New()
		damage(s.Space())
		if _, err := reread(t, s); !errors.Is(err, state.ErrFormat) {
			t.Errorf("%s: got %v, want ErrFormat", name, err)
		}
	}
}

// TestHistoryDoesNotDependOnWhenItIsTrimmed, as replicas apply entries in different batches.
func TestHistoryDoesNotDependOnWhenItIsTrimmed(t *testing.T) {
	each, seldom := New(), New()
	for i := range 4 * MaxKept {
		size := i % 50
		if i/MaxKept == 2 { // the limit of bytes applies
			size *= 100
		}
		event := value.AppendString(value.AppendArray(nil, 2), "topic")
		for _, s := range []*Store{each, seldom} {
			s.Begin(core.Index(i + 1))
			if err := s.Emit(value.AppendString(event, make([]byte, size))); err != nil {
				t.Fatal(err)
			}
			s.Commit()
		}
		each.Trim()
		if i%333 > 0 {
			continue
		}
		seldom.Trim()
		if each.Digest() != seldom.Digest() || seldom.kept > MaxKept {
			t.Fatalf("event %d: %d are kept, want the same %d", i, seldom.kept, each.kept)
		}
	}
}
