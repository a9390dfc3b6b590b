package replicas

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// descriptions describes a machine, as far as the machine can.
type descriptions struct {
	machine core.Describer // nil: it cannot
	named   fmt.Stringer   // the same machine; may be nil
	script  Script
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
	m, named := s.machine, s.named
	if m == nil {
		return core.Description{}
	}
	if named == nil {
		return m.Describe()
	}
	label, installed := named.String(), s.script.installed()
	if last := s.last.Load(); last != nil && last.label == label && last.installed == installed {
		return last.Description
	}
	d := m.Describe()
	if named.String() == label && s.script.installed() == installed { // or it was replaced meanwhile
		s.last.Store(&labelled{label, installed, d})
	}
	return d
}
