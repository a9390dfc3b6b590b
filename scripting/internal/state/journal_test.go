package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// storedAt is a key in a collection.
type storedAt struct{ collection, key string }

func dumpOf(s *Space) map[storedAt]string {
	all := map[storedAt]string{}
	for number, name := range s.Names() {
		for _, p := range s.Live().Page(nil, number, "", "", 1000) {
			all[storedAt{name, strings.Clone(p.Key)}] = strings.Clone(p.Val)
		}
	}
	return all
}

// writeAtRandom writes to a space with rows, their two columns, and other rows.
func writeAtRandom(s *Space, rng *rand.Rand) {
	key := StringKey(nil, fmt.Sprint(rng.IntN(120)))
	val := value.AppendNumber(nil, float64(1+rng.IntN(5)))
	number := 3 * rng.IntN(2)
	switch n := s.Live().Len(number); rng.IntN(12) {
	case 0:
		for i := range 100 {
			s.Set(number, StringKey(nil, fmt.Sprint(i)), val)
		}
	case 1:
		s.Cuts.Clear(number)
	case 2:
		order := Order{Number: number}
		if number == 0 && rng.IntN(2) == 0 {
			order.By = ByValue
		}
		if n > 0 {
			s.Cuts.Cut(Range{Order: order, Lo: rng.IntN(n), Hi: n})
		}
	case 3, 4:
		for _, number := range []int{1, 2, 0, 3} {
			s.Set(number, key, nil)
		}
	case 5:
		mark := s.Mark()
		writeAtRandom(s, rng)
		s.Rollback(mark)
	default:
		s.Set(number, key, val)
		if number == 0 {
			s.Set(1+rng.IntN(2), key, val)
		}
	}
}

func TestWritesLeadBackToTheStateAtTheMark(t *testing.T) {
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		s := New([]string{"m", "m" + ExpiresColumn, "m" + ChangedColumn, "other"})
		s.Reorder([][]string{{ByValue}, {ByValue}, nil, nil})
		for round := range 60 {
			want, mark := dumpOf(s), s.Mark()
			for range rng.IntN(8) {
				writeAtRandom(s, rng)
			}
			var writes []Write
			s.Writes(mark, func(w Write) { writes = append(writes, w) })
			got := dumpOf(s)
			for _, w := range slices.Backward(writes) {
				got[storedAt{w.Collection, w.Key}] = w.Before
				if w.Before == "" {
					delete(got, storedAt{w.Collection, w.Key})
				}
			}
			if !maps.Equal(got, want) {
				t.Fatalf("seed %d, round %d: got %q, want %q", seed, round, got, want)
			}
			if rng.IntN(2) == 0 {
				s.Commit()
			}
		}
	}
}

func TestHookSeesTheWritesAndMissesOfEachCommit(t *testing.T) {
	s, one := New([]string{"m"}), value.AppendNumber(nil, 1)
	a, b := StringKey(nil, "a"), StringKey(nil, "b")
	s.Set(0, a, nil)
	if s.IsHooked() || len(s.Misses()) > 0 {
		t.Fatalf("got the misses %q without a hook", s.Misses())
	}
	var got []string
	s.OnCommit(func() { got = append(got, fmt.Sprint(s.Mark(), len(s.Misses()))) })
	s.Set(0, a, one)
	s.Set(0, a, nil) // it finds the row
	s.Set(0, a, nil)
	s.Set(0, b, nil)
	s.Rollback(1)
	if want := []Write{{"m", string(a), ""}, {"m", string(b), ""}}; !slices.Equal(s.Misses(), want) {
		t.Errorf("got %q, want %q", s.Misses(), want)
	}
	s.KeepMisses(1)
	s.KeepMisses(5)
	s.Commit()
	s.Set(0, b, nil)
	s.Cuts.Free(1)
	s.Commit()
	s.OnCommit(nil)
	s.Commit()
	if want := []string{"1 1", "0 1", "0 0"}; !slices.Equal(got, want) {
		t.Errorf("got the writes and misses %q, want %q", got, want)
	}
}

func TestForgottenFaultsReturnOnlyWithAnotherWrite(t *testing.T) {
	s, unique := New([]string{"m"}), Order{By: ByFields([]string{"f"}, true)}
	s.Reorder([][]string{{unique.By}})
	set := func(key string, field any) {
		val, _ := value.FromAny(nil, map[string]any{"f": field})
		s.Set(0, StringKey(nil, key), val)
	}
	want := func(keys int) {
		t.Helper()
		if got := s.Fault(unique); len(got) != keys {
			t.Fatalf("got %q, want %d keys", got, keys)
		}
		s.ForgetFaults()
		s.Commit()
	}
	set("a", 1)
	set("b", 1)
	want(2)
	set("c", []any{1})
	want(1)
	set("d", 2)
	want(0)
	set("e", 1)
	want(2)
	if got := s.Live().Slice(nil, unique, 0, 10, false); s.Fault(unique) != nil || len(got) < 4 {
		t.Errorf("got the fault %q and the rows %q", s.Fault(unique), got)
	}
}
