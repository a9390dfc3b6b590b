package core_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// fill returns how much a user gets of a limit of which others hold some.
func fill(others, limit int64) (own int64) {
	for others+own < limit && !core.ExceedsShare(own+1, others+own+1, limit) {
		own++
	}
	return own
}

func TestGreedyUsersLeaveAReserve(t *testing.T) {
	const limit = 4096
	used := fill(0, limit)
	if used != limit/4*3 {
		t.Errorf("a user who is alone gets %d of %d", used, limit)
	}
	for n := range 32 {
		own := fill(used, limit)
		used += own
		if own < limit/512 {
			t.Fatalf("user %d gets %d", n, own)
		}
	}
}

func TestWhoHoldsMostIsRefusedFirst(t *testing.T) {
	const limit = 1024
	for used := range int64(limit) {
		for own := range used {
			if core.ExceedsShare(own, used, limit) && !core.ExceedsShare(own+1, used, limit) {
				t.Fatalf("with %d in use, %d is refused and %d is not", used, own, own+1)
			}
		}
	}
}

func TestOneUserLeavesTheBudgetToOthers(t *testing.T) {
	const limit, large = 64 << 20, 4 << 20
	for name, take := range map[string]func(*core.Hold, int, int) error{
		"take": (*core.Hold).Take, "buffer": (*core.Hold).Buffer, "overdraw": (*core.Hold).Overdraw,
	} {
		for _, size := range []int{16 << 10, 1 << 20} {
			b := core.NewBudget(limit)
			var holds []*core.Hold
			var err error
			for err == nil {
				h := &core.Hold{Budget: b}
				_ = h.ChargeTo(&core.Credentials{Token: "bob", Address: fmt.Sprint(len(holds))})
				holds, err = append(holds, h), take(h, size, size)
			}
			if !errors.Is(err, b.Refusal()) || b.Used() < limit/2 {
				t.Errorf("%s of %d: %v with %d bytes in use", name, size, err, b.Used())
			}
			ann := core.Hold{Budget: b}
			_ = ann.ChargeTo(&core.Credentials{Token: "ann"})
			if err := ann.Buffer(large, large); err != nil {
				t.Errorf("%s of %d: another user: %v", name, size, err)
			}
			for _, h := range holds {
				h.Release()
			}
			again := holds[0].Sibling()
			if again.Take(size, size) != nil || holds[0].Take(size, size) != nil {
				t.Errorf("%s of %d: the user is charged for what was released", name, size)
			}
		}
	}
}

func TestOneMachineLeavesTheBudgetToOthers(t *testing.T) {
	const limit, large = 64 << 20, 1 << 20
	for _, names := range [][2]string{{core.DefaultMachine, "a"}, {"a", "b"}} {
		b := core.NewBudget(limit)
		other := core.Hold{Budget: b}
		other.ChargeToMachine(names[1])
		var holds []*core.Hold
		for err := error(nil); err == nil; {
			h := &core.Hold{Budget: b}
			h.ChargeToMachine(names[0])
			holds, err = append(holds, h), h.Take(large, large)
		}
		if err := other.Buffer(4*large, 4*large); err != nil || b.Used() < limit/8*5 {
			t.Errorf("%v: got %v with %d bytes in use", names, err, b.Used())
		}
		for _, h := range holds {
			h.Release()
		}
		for range 32 {
			if again := holds[0].Sibling(); again.Take(large, large) != nil {
				t.Fatalf("%v: the machine is charged for what was released", names)
			}
		}
	}
}

func TestOnlyMachineHasTheWholeBudget(t *testing.T) {
	b := core.NewBudget(64 << 20)
	for range 64 {
		h := core.Hold{Budget: b}
		h.ChargeToMachine(core.DefaultMachine)
		if h.Take(1<<20, 1<<20) != nil {
			t.Fatalf("refused with %d bytes in use", b.Used())
		}
	}
}

func TestRetryAfterSurvivesWrapping(t *testing.T) {
	err := fmt.Errorf("ask: %w", core.WithRetryAfter(core.ErrBusy, time.Minute))
	if got := core.RetryAfter(err); got != time.Minute || !errors.Is(err, core.ErrBusy) {
		t.Errorf("got %v of %v", got, err)
	}
	if got := core.RetryAfter(core.ErrBusy); got != 0 {
		t.Errorf("got %v without a time", got)
	}
}
