package language5

import (
	"context"

	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Watch implements script.Interpreter. It wraps the meter of the sandbox, which stays as it is.
func (s *interpreter) Watch(isAbandoned func() bool) {
	s.vm.L.SetContext(&watch{Context: s.vm.L.Context(), vm: s.vm, isAbandoned: isAbandoned})
}

// watch is the context of an LState, which calls Done before each instruction.
type watch struct {
	context.Context // the meter

	vm           *sandbox.VM
	isAbandoned  func() bool
	instructions uint
}

// Done uses up the steps of a call that is abandoned.
func (w *watch) Done() <-chan struct{} {
	if w.instructions++; w.instructions%lua.WatchSteps == 0 && w.isAbandoned() {
		w.vm.Take(int(w.vm.Limits().Steps), 0)
	}
	return w.Context.Done()
}
