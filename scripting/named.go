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

// queryNamed answers the query byname.Name.
func queryNamed(v *view, a *arguments) core.Result { return v.run(v.v, a.request) }
