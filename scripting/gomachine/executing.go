package gomachine

import (
	"reflect"

	"github.com/tidelock-raft/tidelock/core"
)

// call is function.call, which Executing reports while it runs.
func (m *machine) call(f *function, ctx Context, args []reflect.Value) (core.Result, *defect) {
	m.executing.Set(ctx.Index, f.Name, ctx.User)
	defer m.executing.Clear()
	return f.call(m.state, ctx, args)
}

// Executing implements session.Contract.Executor.
func (m *machine) Executing() (index core.Index, function, user string) {
	return m.executing.Load()
}
