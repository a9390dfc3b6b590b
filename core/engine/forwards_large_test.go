package engine

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestLargeForwardsFitTheQueueOfATransport(t *testing.T) {
	f, large := newForwards(100), &core.Request{Data: make([]byte, 4<<20+1)}
	token := uint64(0)
	fill := func(want int) {
		t.Helper()
		got := 0
		for ; !f.full(large); got++ {
			token++
			f.add(token, 1, 2, large)
		}
		if got != want || f.full(&core.Request{Data: large.Data[:MaxMessageBytes]}) {
			t.Fatalf("got room for %d large requests, want %d, and for smaller ones", got, want)
		}
	}
	fill(5)
	f.take(1, 1)
	fill(1)
	f.lost(1, 2, new(Effects))
	fill(5)
	f.tick(0, new(Effects))
	fill(5)
}
