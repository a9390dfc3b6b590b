package state

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// TestFaultDoesNotDependOnTheBuild compares an index that is built in steps, between writes and
// rollbacks, with one that is sorted at once. Dropping it frees all its memory.
func TestFaultDoesNotDependOnTheBuild(t *testing.T) {
	o := Order{By: ByFields([]string{ByValue}, true)}
	for seed := range uint64(200) {
		s, rng := New([]string{"a"}), rand.New(rand.NewPCG(seed, 1))
		for step := range int64(12) {
			for range 3 {
				val := [][]byte{nil, value.AppendNumber(nil, float64(rng.IntN(12))),
					value.AppendString(nil, make([]byte, MaxRanked+rng.IntN(8)/7))}[rng.IntN(7)%3]
				s.Set(0, IntegerKey(nil, rng.Int64N(12)), val)
				if rng.IntN(4) == 0 {
					s.Rollback(0)
				}
			}
			s.Sort(o, string(IntegerKey(nil, step)))
		}
		s.Sort(o, BehindRank)
		twin := s.Live().Copy()
		twin.Reorder([][]string{{o.By}})
		if got, want := s.Fault(o), twin.Fault(o); !slices.Equal(got, want) {
			t.Fatalf("seed %d: got the fault %q, want %q", seed, got, want)
		}
		got, want := s.Live().Slice(nil, o, 0, 99, false), twin.Live().Slice(nil, o, 0, 99, false)
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: got %.20q, want %.20q", seed, got, want)
		}
		for s.DropOrders(nil); len(s.dropped) > 0; {
			s.Commit()
		}
		checkForgotten(t, s)
	}
}
