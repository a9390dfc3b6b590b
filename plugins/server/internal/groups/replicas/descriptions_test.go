package replicas

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// countingMachine is a machine that counts how often it is asked for its description.
type countingMachine struct {
	core.StateMachine
	label string
	asked int
}

func (m *countingMachine) String() string { return m.label }

func (m *countingMachine) Describe() core.Description {
	m.asked++
	return core.Description{Name: m.label}
}

func TestMachineIsDescribedOncePerScript(t *testing.T) {
	m := &countingMachine{label: "a"}
	s := &descriptions{machine: m, named: m, script: ScriptOf(m)}
	for _, label := range []string{"a", "a", "b", "b", "a"} {
		m.label = label
		if got := s.Describe().Name; got != label {
			t.Errorf("got the description of %s, want %s", got, label)
		}
	}
	if m.asked != 3 {
		t.Errorf("asked %d times, want 3", m.asked)
	}
}
