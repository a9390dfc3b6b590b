package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// named executes the command byname.Name.
func (m *Machine) named(e *core.Entry, _ *arguments) (core.Result, error) {
	data, f := m.installed.Load().Bind(m.writer, script.Command, e.Data)
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	return m.applyCall(e, open(m.writer, data))
}

// named answers the query byname.Name.
func (v *view) named(a *arguments) core.Result { return v.run(v.v, a.Request()) }
