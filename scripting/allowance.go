package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of a script do not depend on its nodes, so a call may need more memory than a node
// has. It would end that node again at each start. So the bound of an entry also says how much
// memory there is. A call may allocate three quarters of what the state leaves of that, and its
// result may have the rest. These numbers decide which commands fail, so they must never change.
const (
	minCallBytes   = 16 << 20 // so that deletions run on any node
	minResultBytes = 64 << 10
)

// allocatesTooMuch is a format for lacksMemory.
const allocatesTooMuch = "the call allocates more than %s"

// memoryBound has the arguments of SetMemoryBound, and the limits that follow from them.
type memoryBound struct {
	exempt, peak, result int64

	allowed, left allowance    // for the current call or transaction, and for the rest of it
	declared      script.Usage // the limits of the script, while a call has lower ones
}

// allowance is what a call may allocate and return, in bytes.
type allowance struct{ call, result int64 }

// SetMemoryBound makes the calls of the following entries fail with core.CodeMemoryFull if they
// need more memory than there is. It counts only together with SetBound; a zero peak ends it.
//
//	exempt  limits Size and EventBytes, also against growth within state.exempt
//	peak    limits these together with what a call allocates and returns
//	result  limits the length of a result
func (m *Machine) SetMemoryBound(exempt, peak, result int64) {
	m.active.SetMemoryBound(exempt, peak, result)
}

// SetMemoryBound sets the memory bound of the following entries; see Machine.SetMemoryBound.
func (a *active) SetMemoryBound(exempt, peak, result int64) {
	a.bounds.memory = memoryBound{exempt: exempt, peak: peak, result: result}
}

// allot sets the allowance of the next call or transaction.
func (a *active) allot() {
	b := &a.bounds.memory
	free := b.peak - a.size() - a.effects.EventBytes()
	b.allowed = allowance{max(free/4*3, minCallBytes), max(min(free/4, b.result), minResultBytes)}
	b.left = b.allowed
}

// lowerLimits applies the memory bound to the next call. restoreLimits must follow that call.
func (a *active) lowerLimits() {
	raise(&a.bounds.mostSize, a.size()+a.effects.EventBytes()) // the call may delete
	b, s := &a.bounds.memory, a.writer
	if b.peak == 0 {
		return
	}
	if !a.inTransaction {
		a.allot()
	}
	b.declared = s.Limits()
	s.Limit(script.Usage{Steps: b.declared.Steps, Bytes: min(b.declared.Bytes, max(b.left.call, 1))})
	if b.left.result < value.MaxResultSize {
		s.MaxResult = max(int(b.left.result), value.MaxSize)
	}
}

// judgeMemory returns the result of a call, or a failure if it has exceeded the memory bound.
func (a *active) judgeMemory(r core.Result) core.Result {
	a.bounds.noteAllocated(a.writer.Used().Bytes + int64(len(r.Value)))
	b := &a.bounds.memory
	if b.peak == 0 {
		return r
	}
	needed, isLowered := b.allowed.call, b.left.call < b.declared.Bytes
	switch f := r.Failure; {
	case f != nil && isLowered && a.writer.Used().Bytes > b.left.call:
		r = core.Result{Failure: lacksMemory(allocatesTooMuch, needed)}
	case f != nil && f.Code == core.CodeMemoryFull, int64(len(r.Value)) > b.left.result:
		needed = b.allowed.result
		r = core.Result{Failure: lacksMemory("the result has more than %s", needed)}
	default:
		b.left.result -= int64(len(r.Value))
		return r
	}
	if a.bounds.deferredSize != 0 {
		a.waiting.note(needed)
	}
	return r
}

// restoreLimits ends lowerLimits. kept is what the call has allocated and may still hold.
func (a *active) restoreLimits(kept int64) {
	if b := &a.bounds.memory; b.peak != 0 {
		a.writer.Limit(b.declared)
		a.writer.MaxResult, b.left.call = 0, b.left.call-kept
	}
}

// lacksMemory returns the failure of a call that has exceeded so many bytes of a memory bound.
// Sessions record its text, so that must not change.
func lacksMemory(format string, bytes int64) *core.Failure {
	return &core.Failure{Code: core.CodeMemoryFull, Message: fmt.Sprintf(format+", and a node has "+
		"no memory for that now. The command was not executed. Ask for less at a time, delete keys, "+
		"or give the nodes more memory", fmt.Sprint(max(bytes, 0)>>10, " KiB"))}
}
