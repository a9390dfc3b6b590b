package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/session"
)

// dueMachine has 100 MiB, and a timer that is due at so many milliseconds.
type dueMachine int64

func (m dueMachine) NextTimer() (int64, bool) { return int64(m), true }
func (dueMachine) OnTimer(func())             {}
func (dueMachine) Size() (bytes, limit int64) { return 90 << 20, 0 }
func (dueMachine) EventBytes() int64          { return 10 << 20 }

func TestOnlyLateTimersWithAmpleRoomRunWithoutABound(t *testing.T) {
	const nowMS = 1_000_000
	for name, c := range map[string]struct {
		due          dueMachine
		bytes, peak  int64 // MiB
		isFire, want bool
	}{
		"a minute late":     {nowMS - 60_000, 356, 783, true, true},
		"plenty of memory":  {nowMS - 60_000, 356, 0, true, true},
		"not as late":       {nowMS - 59_999, 356, 783, true, false},
		"a conversion":      {0, 356, 783, true, false},
		"little growth":     {1, 355, 783, true, false},
		"little for a call": {1, 356, 782, true, false},
		"another command":   {1, 356, 783, false, false},
	} {
		command := Command{Machine: &session.Contract{Timers: c.due, Counted: c.due}, IsFire: c.isFire}
		b := &session.Bound{Bytes: c.bytes << 20, Memory: session.MemoryBound{Peak: c.peak << 20}}
		if got := MayOmit(command, b, nowMS*1e6); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
