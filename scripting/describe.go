package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Describe implements core.Describer: it describes the script that runs now.
func (m *Machine) Describe() core.Description { return m.installed.Load().Description() }

const describeQuery = names.Describe

// describe answers describeQuery.
func (v *view) describe(a *arguments) core.Result {
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	return v.installed.Described(v.s)
}
