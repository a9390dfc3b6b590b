package state

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// TestTailEqualsItsTwin appends and shifts at random, in some seeds also out of order. Other
// goroutines read the views meanwhile.
func TestTailEqualsItsTwin(t *testing.T) {
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 1))
		s, now := New([]string{"a", "b"}), newTwin()
		var readers sync.WaitGroup
		var atEnd []func()
		for n := range int64(1200) {
			switch r := rng.IntN(100); {
			case r < 2:
				shiftBoth(t, s, now, rng.IntN(1+int(n)/5))
			case r < 4:
				v, then, own := s.View(), now.clone(), rand.New(rand.NewPCG(seed, uint64(n)))
				readers.Go(func() { then.comparePages(t, v, own) })
				atEnd = append(atEnd, func() { then.comparePages(t, v, rng); v.Release() })
				now.comparePages(t, s.Live(), rng)
			default:
				key, size := IntegerKey(nil, n), rng.IntN(400)
				if r == 4 && seed%2 == 0 {
					key = IntegerKey(nil, max(0, n-rng.Int64N(5)))
				} else if r == 5 {
					size = 2 * segmentSize
				}
				val := value.AppendString(nil, slices.Repeat([]byte{byte(n)}, size))
				s.Append(0, key, val)
				now.set(0, string(key), string(val))
			}
		}
		readers.Wait()
		for _, check := range atEnd {
			check()
		}
		checkWritten(t, s, now)
		now.comparePages(t, s.Live().Copy().Live(), rng)
	}
}

// shiftBoth deletes up to n pairs.
func shiftBoth(t *testing.T, s *Space, now twin, n int) {
	want := now.pairs(0, "", "", n)
	s.Shift(0, "", func(p Pair) bool {
		if len(want) == 0 {
			return false
		}
		if p != want[0] {
			t.Fatalf("shifted %q, want %q", p.Key, want[0].Key)
		}
		delete(now[0], p.Key)
		want = want[1:]
		return true
	})
}

// comparePages compares the first collection, whose keys are integers.
func (t twin) comparePages(tb testing.TB, v *View, rng *rand.Rand) {
	keys := append(slices.Sorted(maps.Keys(t[0])), "", beyond)
	lo, hi, n := "", "", len(keys)
	for range 5 {
		if got, want := v.Page(nil, 0, lo, hi, n), t.pairs(0, lo, hi, n); !slices.Equal(got, want) {
			tb.Errorf("page %q to %q: got %d pairs, want %d or others", lo, hi, len(got), len(want))
		}
		lo, hi, n = keys[rng.IntN(len(keys))], keys[rng.IntN(len(keys))], rng.IntN(200)
	}
	if v.Len(0) != len(t[0]) {
		tb.Errorf("length %d, want %d", v.Len(0), len(t[0]))
	}
}
