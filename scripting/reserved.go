package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/internal/views"
)

// applyReserved executes a call with a reserved name. If no such command exists, the script refuses
// the call. An error stops this replica.
func (m *Machine) applyReserved(e *core.Entry, o *opened) (core.Result, error) {
	name, a := script.Text(o.Name), &m.arguments
	*a = requests.ArgumentsOf(&o.Call, e.Data)
	defer func() { *a = requests.Arguments{} }()
	m.executing.Set(e.Index, name, m.user)
	m.spent = script.Usage{}
	if err := linkCommand(m.installed.Load(), e.Data, a); err != nil {
		return core.Result{}, fmt.Errorf("%s at index %d: %w", name, e.Index, err)
	}
	m.linked.add(a.Links().List())
	if m.state.MustShrink() && changesScript(name) {
		return core.Result{Failure: m.state.Refusal()}, nil
	}
	if m.isChange(name, *a) {
		return m.change(e, name, a)
	}
	if p, ok := takeover.OpenPlan(name, *a); ok {
		return p.Execute(e, m.installed.Load(), &m.state), nil
	}
	if requests.BringsEarlier(name, *a) {
		return m.applyEarlier(e, a)
	}
	if c := commandOf(o.Name); c != nil && c.isEnabled(m) {
		return c.run(m, e, a)
	}
	return m.applyCall(e, o)
}

// commandOf returns the reserved command of this name, or nil.
func commandOf(name []byte) *command {
	if !calls.IsReserved(name) {
		return nil
	}
	return reservedCalls[string(name)].command
}

// handlerOf returns the function that answers the reserved query of this name, or nil.
func handlerOf(name string) views.Handler {
	if q := reservedCalls[name].query; q != nil {
		return q.answer
	}
	return nil
}
