package current

import (
	"fmt"
	"math"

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

// allocatesTooMuch is a format for LacksMemory.
const allocatesTooMuch = "the call allocates more than %s"

// memoryBound has the arguments of SetMemoryBound, and the limits that follow from them.
type memoryBound struct {
	exempt, peak, result int64

	allowed, left allowance    // for the current call or transaction, and for the rest of it
	declared      script.Usage // the limits of the script, while a call has lower ones
}

// allowance is what a call may allocate and return, in bytes.
type allowance struct{ call, result int64 }

// SetMemoryBound sets the memory bound of the following entries; see Machine.SetMemoryBound.
func (st *State) SetMemoryBound(exempt, peak, result int64) {
	st.bounds.memory = memoryBound{exempt: exempt, peak: peak, result: result}
}

// allot sets the allowance of the next call or transaction.
func (st *State) allot() {
	b := &st.bounds.memory
	free := b.peak - st.Size() - st.Effects.EventBytes()
	b.allowed = allowance{max(free/4*3, minCallBytes), max(min(free/4, b.result), minResultBytes)}
	b.left = b.allowed
}

// LowerLimits applies the memory bound to the next call. RestoreLimits must follow that call.
func (st *State) LowerLimits() {
	raise(&st.bounds.mostSize, st.Size()+st.Effects.EventBytes()) // the call may delete
	b, s := &st.bounds.memory, st.Writer
	if b.peak == 0 {
		return
	}
	if !st.inTransaction {
		st.allot()
	}
	b.declared = s.Limits()
	s.Limit(script.Usage{Steps: b.declared.Steps, Bytes: min(b.declared.Bytes, max(b.left.call, 1))})
	if b.left.result < value.MaxResultSize {
		s.MaxResult = max(int(b.left.result), value.MaxSize)
	}
}

// JudgeMemory returns the result of a call, or a failure if it has exceeded the memory bound.
func (st *State) JudgeMemory(r core.Result) core.Result {
	st.bounds.noteAllocated(st.Writer.Used().Bytes + int64(len(r.Value)))
	b := &st.bounds.memory
	if b.peak == 0 {
		return r
	}
	needed, isLowered := b.allowed.call, b.left.call < b.declared.Bytes
	switch f := r.Failure; {
	case f != nil && isLowered && st.Writer.Used().Bytes > b.left.call:
		r = core.Result{Failure: LacksMemory(allocatesTooMuch, needed)}
	case f != nil && f.Code == core.CodeMemoryFull, int64(len(r.Value)) > b.left.result:
		needed = b.allowed.result
		r = core.Result{Failure: LacksMemory("the result has more than %s", needed)}
	default:
		b.left.result -= int64(len(r.Value))
		return r
	}
	if st.bounds.deferredSize != 0 {
		st.waiting.note(needed)
	}
	return r
}

// RestoreLimits ends LowerLimits. kept is what the call has allocated and may still hold.
func (st *State) RestoreLimits(kept int64) {
	if b := &st.bounds.memory; b.peak != 0 {
		st.Writer.Limit(b.declared)
		st.Writer.MaxResult, b.left.call = 0, b.left.call-kept
	}
}

// LacksMemory returns the failure of a call that has exceeded so many bytes of a memory bound.
// Sessions record its text, so that must not change.
func LacksMemory(format string, bytes int64) *core.Failure {
	return &core.Failure{Code: core.CodeMemoryFull, Message: fmt.Sprintf(format+", and a node has "+
		"no memory for that now. The command was not executed. Ask for less at a time, delete keys, "+
		"or give the nodes more memory", fmt.Sprint(max(bytes, 0)>>10, " KiB"))}
}

// MemoryRoom returns by how many bytes the memory bound of the entry lets the state grow.
func (st *State) MemoryRoom() int64 {
	if st.bounds.refusal == nil || st.bounds.memory.peak == 0 {
		return math.MaxInt64
	}
	return st.bounds.memory.exempt - st.Size() - st.Effects.EventBytes()
}
