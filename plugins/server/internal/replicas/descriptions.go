package replicas

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// descriptions describes a machine, as far as the machine can.
type descriptions struct {
	machine core.StateMachine
	last    atomic.Pointer[labelled] // the newest description; nil: none was needed yet
}

// labelled is the description of a machine that calls itself label.
type labelled struct {
	label     string
	installed core.Index
	core.Description
}

// Describe implements core.Describer. A machine with a String method that names its script is only
// asked again when that has changed, or the script was installed again.
func (s *descriptions) Describe() core.Description {
	m, ok := s.machine.(core.Describer)
	if !ok {
		return core.Description{}
	}
	named, ok := s.machine.(fmt.Stringer)
	if !ok {
		return m.Describe()
	}
	label, installed := named.String(), installedIn(s.machine)
	if last := s.last.Load(); last != nil && last.label == label && last.installed == installed {
		return last.Description
	}
	d := m.Describe()
	if named.String() == label && installedIn(s.machine) == installed { // or it was replaced meanwhile
		s.last.Store(&labelled{label, installed, d})
	}
	return d
}

// installedIn returns the entry that has installed the script of a machine, or zero.
func installedIn(machine core.StateMachine) core.Index {
	if m, ok := machine.(interface {
		Running() (scripting.Identity, bool)
	}); ok {
		script, _ := m.Running()
		return script.Index
	}
	return 0
}
