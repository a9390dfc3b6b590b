package core_test

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestHoldFillsTheBudgetByWhatItIsFor(t *testing.T) {
	const limit, n, small, large = 4 << 20, 8 << 10, core.SmallBytes, core.SmallBytes + 1
	take, overdraw := (*core.Hold).Take, (*core.Hold).Overdraw
	for _, c := range []struct {
		take           func(*core.Hold, int, int) error
		size, quarters int
	}{{take, large, 4}, {take, small, 5}, {overdraw, large, 5}, {overdraw, small, 6}} {
		b := core.NewBudget(limit)
		others := limit/4*c.quarters - n
		b.Add(others)
		h := core.Hold{Budget: b}
		if err := c.take(&h, n+4<<10, c.size); err != nil { // the first 4 KiB are free
			t.Errorf("%d quarters: %v", c.quarters, err)
		}
		if err := c.take(&h, 1, c.size); !errors.Is(err, core.ErrBusy) || b.Refusals() != 1 {
			t.Errorf("beyond %d quarters: got %v, want ErrBusy", c.quarters, err)
		}
		if h.Release(); b.Used() != int64(others) {
			t.Errorf("%d bytes are left, want %d", b.Used(), others)
		}
	}
}

func TestHoldBeyondTheLimitWaitsForTheOthers(t *testing.T) {
	const limit = 4 << 20
	b := core.NewBudget(limit)
	b.Add(limit/4 + 1)
	h := core.Hold{Budget: b}
	if h.Take(2*limit, 2*limit) == nil {
		t.Error("it was served beside others")
	}
	if b.Add(-1); h.Take(2*limit, 2*limit) != nil {
		t.Error("it is never served")
	}
}
