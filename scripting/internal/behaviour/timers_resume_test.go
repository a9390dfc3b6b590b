package behaviour

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// TestMachineKnowsTheTimeOfItsLog: from the last command, or from whoever restored its state, and
// then it says that the first timer has to be looked at again.
func TestMachineKnowsTheTimeOfItsLog(t *testing.T) {
	m := newMachine(t, Default())
	told := 0
	m.OnTimer(func() { told++ })
	e := commandEntry(1, encode(t, "put", "x", 1))
	e.Time = 7e15
	apply(t, m, []core.Entry{e})
	if got := m.LastTime(); got != e.Time || told != 0 {
		t.Errorf("after a command: got %d, told %d times, want %d and 0", got, told, e.Time)
	}
	m.Resume(8e15)
	if got := m.LastTime(); got != 8e15 || told != 1 {
		t.Errorf("after Resume: got %d, told %d times, want 8e15 and 1", got, told)
	}
}
