package effects

import (
	"reflect"
	"testing"
)

// effectsOfACall makes each kind of effect, and returns what Since must report.
func effectsOfACall(t *testing.T, s *Store, earlier ...Timer) Made {
	t.Helper()
	schedule := func(due int64) Timer {
		id, err := s.Schedule(due, said("call"))
		if err != nil {
			t.Fatal(err)
		}
		return Timer{ID: id, Call: said("call")}
	}
	kept, mark := schedule(30), s.Mark()
	schedule(40)
	_ = s.Emit(said("undone")) // the caller counts the events
	s.Rollback(mark)
	_ = s.Emit(said("kept"))
	for _, timer := range append(earlier, schedule(50)) {
		if ok, err := s.Cancel(timer.ID); !ok || err != nil {
			t.Fatalf("cancel %v: got %t, %v", timer.ID, ok, err)
		}
	}
	return Made{Timers: []Timer{kept}, Cancelled: earlier}
}

func TestRewoundCallMakesTheSameEffectsAgain(t *testing.T) {
	s := New()
	s.Begin(1)
	first, _ := s.Schedule(10, said("first"))
	s.Commit()
	s.Begin(2) // a transaction
	second, _ := s.Schedule(20, said("second"))
	_ = s.Emit(said("earlier"))
	s.NewID()
	s.Hold()
	earlier := []Timer{{ID: first, Call: said("first")}, {ID: second, Call: said("second")}}

	p, digest := s.Position(), s.Digest()
	want, id := effectsOfACall(t, s, earlier...), s.NewID()
	got := s.Since(p)
	want.Events = got.Events
	if !reflect.DeepEqual(got, want) || len(got.Events) != 1 ||
		got.Events[0].Topic != "kept" || got.Events[0].Number != 1 {
		t.Errorf("got %+v, want %+v with the second event of the entry", got, want)
	}
	s.Rewind(p)
	if left := s.Since(p); !reflect.DeepEqual(left, Made{}) || s.Digest() != digest {
		t.Errorf("got %+v and the digest %x, want nothing and %x", left, s.Digest(), digest)
	}
	effectsOfACall(t, s, earlier...)
	if again, next := s.Since(p), s.NewID(); !reflect.DeepEqual(again, got) ||
		!reflect.DeepEqual(next, id) {
		t.Errorf("got %+v and the id %x, want %+v and %x", again, next, got, id)
	}
}
