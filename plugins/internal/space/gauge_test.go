package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/garbage"
)

func TestGaugeFollowsAChangedLimit(t *testing.T) {
	defer garbage.SetLimit(0)
	g := ProcessGauge(func() int64 { return 0 })
	for _, limit := range []int64{1 << 30, 384 << 20, 2 << 30} {
		garbage.SetLimit(limit)
		var r reading
		for range limitReadings {
			r = g.read(0)
		}
		if r.limit != limit || r.limitBy != garbage.Given {
			t.Errorf("got %d by %s, want %d", r.limit, r.limitBy, limit)
		}
	}
}
