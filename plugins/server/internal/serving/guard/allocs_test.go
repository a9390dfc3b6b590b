//go:build !race

package guard

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestGuardAllocatesNothingWhileOff(t *testing.T) {
	w, done := newWorld(t), make(answer, 1)
	requests := []core.Request{read}
	requests[0].Caller = done
	if n := testing.AllocsPerRun(100, func() { w.guard.Submit(requests); <-done }); n != 0 {
		t.Errorf("got %v allocations", n)
	}
}
