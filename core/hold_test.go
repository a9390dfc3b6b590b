package core_test

import (
	"errors"
	"runtime/debug"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestHoldFillsTheBudgetByWhatItIsFor(t *testing.T) {
	const limit, n, small, large = 4 << 20, 8 << 10, core.SmallBytes, core.SmallBytes + 1
	take, overdraw := (*core.Hold).Take, (*core.Hold).Overdraw
	for _, c := range []struct {
		take          func(*core.Hold, int, int) error
		size, eighths int
	}{
		{take, large, 8}, {take, small, 10}, {overdraw, large, 10}, {overdraw, small, 12},
		{(*core.Hold).Buffer, large, 6}, {(*core.Hold).Buffer, small, 10},
	} {
		b := core.NewBudget(limit)
		others := limit/8*c.eighths - n
		b.Add(others)
		h := core.Hold{Budget: b}
		if err := c.take(&h, n+4<<10, c.size); err != nil { // the first 4 KiB are free
			t.Errorf("%d eighths: %v", c.eighths, err)
		}
		if err := c.take(&h, 1, c.size); !errors.Is(err, core.ErrBusy) || b.Refusals() != 1 {
			t.Errorf("beyond %d eighths: got %v, want ErrBusy", c.eighths, err)
		}
		h.Release()
		if b.Used() != int64(others) {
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
	b.Add(-1)
	if h.Take(2*limit, 2*limit) != nil {
		t.Error("it is never served")
	}
}

func TestRepliesToQueriesLeaveRoomForThatOfACommand(t *testing.T) {
	const limit, size = 32 << 20, 12 << 20
	for _, machine := range []string{"", "jobs"} {
		b := core.NewBudget(limit)
		hold := func() *core.Hold {
			h := &core.Hold{Budget: b}
			h.ChargeToMachine(machine)
			return h
		}
		for hold().Take(1<<20, 1<<20) == nil { // as many as fit
		}
		h := hold()
		if err := errors.Join(h.Overdraw(size, size), h.Overdraw(size/2*3, size)); err != nil {
			t.Errorf("machine %q: the result and its reply: %v", machine, err)
		}
		if hold().Overdraw(size, size) == nil {
			t.Errorf("machine %q: a second reply brings the budget to %d bytes", machine, b.Used())
		}
	}
}

func TestConnectionsBeyondTheirQuarterOfTheMemoryCount(t *testing.T) {
	former := debug.SetMemoryLimit(512 << 20)
	b := core.NewBudget(0)
	debug.SetMemoryLimit(former)
	for _, step := range []struct{ connections, wantMiB int }{
		{4096, 0}, {1024, 32}, {10_000, 64}, {-10_000, 32}, {-5120, 0},
	} {
		b.AddConnections(step.connections)
		if b.Used() != int64(step.wantMiB)<<20 {
			t.Errorf("%+v: %d bytes are in use", step, b.Used())
		}
		h, size := core.Hold{Budget: b}, int(b.Limit())
		if err := h.Take(size, size); err != nil {
			t.Errorf("%+v: a large request is never served: %v", step, err)
		}
		h.Release()
	}
}

func TestRequestThatHasBegunGoesBeforeNewOnes(t *testing.T) {
	const limit, size = 8 << 20, 1 << 20
	b := core.NewBudget(limit)
	first := core.Hold{Budget: b}
	if err := first.Buffer(size/4, size); err != nil {
		t.Fatal(err)
	}
	for (&core.Hold{Budget: b}).Buffer(core.SmallBytes, size) == nil { // as many new ones as fit
	}
	if err := errors.Join(first.Buffer(size/4*3, size), first.Take(size, size)); err != nil {
		t.Errorf("it cannot be finished and decoded: %v", err)
	}
}
