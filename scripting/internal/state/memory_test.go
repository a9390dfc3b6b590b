package state

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// TestPastLeavesOutValuesThatRowsStillHave matters because a node counts Past as free memory.
func TestPastLeavesOutValuesThatRowsStillHave(t *testing.T) {
	s, key := New([]string{"a", "a" + ExpiresColumn}), IntegerKey(nil, 1)
	val := value.AppendString(nil, make([]byte, 1<<20))
	want := func(after string, values int64) {
		t.Helper()
		if got := s.Memory().Past(); got>>20 != values {
			t.Errorf("after %s: got %d bytes, want those of %d values", after, got, values)
		}
	}
	s.Set(0, key, val)
	for n := range 3 {
		s.Commit()
		defer s.View().Release()
		s.Set(1, key, value.AppendNumber(nil, float64(n)))
	}
	s.Commit()
	want("new times of expiry", 0)
	s.Set(0, key, val)
	want("a new value", 1)
	s.Rollback(0)
	want("a rollback", 0)
	s.Set(0, key, nil)
	s.Commit()
	want("a deletion", 1)
}
