package replicas

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// descriptions describes a machine, as far as the machine can.
type descriptions struct {
	machine core.StateMachine
	last    atomic.Pointer[labelled] // the newest description; nil: none was needed yet
}

// labelled is the description of a machine that calls itself label.
type labelled struct {
	label string
	core.Description
}

// Describe implements core.Describer. A machine with a String method that names its script is only
// asked again when that has changed.
func (s *descriptions) Describe() core.Description {
	m, ok := s.machine.(core.Describer)
	if !ok {
		return core.Description{}
	}
	named, ok := s.machine.(fmt.Stringer)
	if !ok {
		return m.Describe()
	}
	label := named.String()
	if last := s.last.Load(); last != nil && last.label == label {
		return last.Description
	}
	d := m.Describe()
	if named.String() == label { // or the script was replaced meanwhile
		s.last.Store(&labelled{label, d})
	}
	return d
}
