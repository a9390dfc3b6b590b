package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

func TestGaugeFollowsAChangedLimit(t *testing.T) {
	defer garbage.SetLimit(0)
	g := ProcessGauge(func() int64 { return 0 })
	for _, limit := range []int64{1 << 30, 384 << 20, 2 << 30} {
		garbage.SetLimit(limit)
		var r capacity.Reading
		for range limitReadings {
			r = g.read(0)
		}
		if r.Limit != limit || r.LimitBy != garbage.Given {
			t.Errorf("got %d by %s, want %d", r.Limit, r.LimitBy, limit)
		}
	}
}

func TestGaugeTellsLastingMemoryFromGarbageAndRequests(t *testing.T) {
	clients := int64(0)
	g := &processGauge{clients: func() int64 { return clients }, heldBefore: 100}
	expect := func(h heap, held int64, want capacity.Reading) {
		t.Helper()
		if got := g.divide(h, held); got != want {
			t.Errorf("%+v: got %+v, want %+v", h, got, want)
		}
	}
	expect(heap{1, 120, 150, 5}, 100, capacity.Reading{Lasting: 25, Current: 25, Most: 55})
	expect(heap{1, 120, 200, 5}, 140, capacity.Reading{Lasting: 25, Current: 25, Most: 65})
	clients = 30
	for i := range int64(lastingCollections - 1) {
		expect(heap{2 + i, 220, 230, 5}, 140, capacity.Reading{Lasting: 25, Current: 85, Most: 95})
	}
	expect(heap{9, 220, 230, 5}, 140, capacity.Reading{Lasting: 55, Current: 85, Most: 95})
	if h := readHeap(); h.objects <= 0 || h.overhead <= 0 {
		t.Errorf("got %+v", h)
	}
}
