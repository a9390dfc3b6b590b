package watch

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestRecentKeepsItsLimitsAndStopsWithoutQueries(t *testing.T) {
	var o Observers
	r := o.Recent()
	r.since(0, 0, 0)
	o.Heed(0)
	large := []Write{{Collection: "m", Key: "k", Value: make([]byte, 1<<20)}}
	for index := range core.Index(20) {
		r.add(index+1, large)
	}
	if kept, first, ok := r.since(0, 0, 20); !ok || len(kept) != 15 || first != 6 ||
		r.size > MaxRecentSize {
		t.Errorf("got %d changes of %d bytes from %d, want 15 from 6", len(kept), r.size, first)
	}
	r.add(20+recentPatience, large)
	if !o.IsActive() {
		t.Error("it stopped before its patience ended")
	}
	r.add(21+recentPatience, large)
	if o.IsActive() || len(r.kept) > 0 {
		t.Errorf("%d changes are kept though nobody has asked for long", len(r.kept))
	}
}
