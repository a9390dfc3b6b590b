package timekeeper

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// hoarder is a follower whose commands each free one row, unless a view needs them.
type hoarder struct {
	fake
	rows, commands atomic.Int64
	isViewed       atomic.Bool
}

func (h *hoarder) Unfreed() int { return int(h.rows.Load()) }

func (h *hoarder) Submit(requests []core.Request) {
	h.commands.Add(1)
	if !h.isViewed.Load() && !requests[0].Local {
		h.rows.Add(-1)
	}
	requests[0].Caller.Replied(0, core.Reply{})
}

func TestFollowerProposesCommandsUntilItsMemoryIsFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(hoarder)
		h.rows.Store(20)
		h.isViewed.Store(true)
		k := New(7, h)
		k.Start(h, h)
		defer k.Close()
		<-time.After(5 * time.Second)
		if got := h.commands.Swap(0); got > 6 {
			t.Errorf("got %d commands in 5 s that free nothing, want at most 6", got)
		}
		h.isViewed.Store(false)
		<-time.After(2 * time.Second)
		if got := h.commands.Load(); got != 20 || h.Unfreed() != 0 {
			t.Errorf("got %d commands and %d rows left, want 20 and 0", got, h.Unfreed())
		}
	})
}
