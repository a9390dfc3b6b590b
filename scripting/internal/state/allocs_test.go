//go:build !race

package state

import "testing"

// TestIndexedWritesDoNotAllocate fails if the room for a computed key escapes to the heap.
func TestIndexedWritesDoNotAllocate(t *testing.T) {
	s := New([]string{"orders"})
	s.Reorder([][]string{{byCustomer, byRef, ByHash}})
	for i := range 3 * fan {
		s.Set(0, IntegerKey(nil, int64(i)), orderRow(nil, i*5000, i))
	}
	s.Commit()
	key, live := IntegerKey(nil, 7), s.Live()
	vals := [][]byte{orderRow(nil, 5000*fan*3, 1), orderRow(nil, 5000*fan*4, 2), nil}
	rank, _ := RankOf(nil, byCustomer, text(key), text(vals[0]))
	if n := testing.AllocsPerRun(100, func() {
		for _, val := range vals {
			s.Set(0, key, vals[1])
			s.Rollback(0)
			s.Set(0, key, val)
			s.Commit()
			live.Place(Order{0, byCustomer}, text(rank))
		}
	}); n > 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}
