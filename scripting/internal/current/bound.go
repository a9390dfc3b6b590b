package current

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Only running a command shows whether it deletes. So a leader that is short of room proposes it
// with a bound, which every replica enforces as it does the size limit: it runs the command, and
// undoes it if it has grown the machine. A bound counts events too. It applies to the functions
// migrate and rollback. Only its memory bound applies to conversions and to new indexes.

// itemBytes is more than an item of a store counts beyond its key and its value.
const itemBytes = 256

// maxStoreBytes bounds a command of IsStore with its result. It must never change.
const maxStoreBytes = 16 << 10

// bounds has what the limits of room need besides the size limit.
type bounds struct {
	isEnabled atomic.Bool   // the feature level is at least core.LevelBounds; see AllowsWaiting
	isLenient bool          // the feature level is at least core.LevelStandingBounds; see Allows
	refusal   *core.Failure // of the current entry; nil: it has no bound
	bytes     int64         // of the state and the events, under that bound; see MustShrink
	memory    memoryBound
	result    int // the length of the result that is judged

	// deferredSize is the size from before the timer or the call was removed whose command runs. It
	// is zero for other commands.
	deferredSize int64

	command, transaction baseline

	refused atomic.Int64 // see TakeRefusedGrowth; it is not replicated

	mostSize, mostAllocated atomic.Int64 // see TakePeak; they are not replicated
}

// SetBound sets the bound of the following entries; see Machine.SetBound.
func (st *State) SetBound(bytes int64, refusal *core.Failure) {
	st.bounds.bytes, st.bounds.refusal = bytes, refusal
}

// Refusal returns the failure of a command that exceeds the bound of the entry, or nil if the entry
// has no bound.
func (st *State) Refusal() *core.Failure { return st.bounds.refusal }

// MustShrink reports whether the bound of the entry lets only deletions pass.
func (st *State) MustShrink() bool { return st.bounds.refusal != nil && st.bounds.bytes < 0 }

// Allows reports whether the bound of the entry, if there is one, leaves room for so many bytes.
// Below core.LevelStandingBounds, any bound counts as a lack of room.
func (st *State) Allows(bytes int) bool {
	b := &st.bounds
	if b.refusal == nil || !b.isLenient {
		return b.refusal == nil
	}
	size := st.Size() + st.Effects.EventBytes() + int64(bytes)
	fitsMemory := b.memory.peak == 0 || size <= b.memory.exempt
	return size <= b.bytes && fitsMemory
}

// AllowsStore reports whether no bound can refuse a store of n items with so many bytes.
func (st *State) AllowsStore(store *script.Store, n, bytes int) bool {
	if st.bounds.refusal == nil {
		return true
	}
	return len(store.Result) <= minResultBytes && st.Allows(n*itemBytes+bytes)
}

// IsStore reports whether a command only sets one short item; see session.Contract.Storer.
func (st *State) IsStore(command []byte) bool {
	store := st.Writer.Stores[script.Text(calls.Name(command))]
	return store != nil && len(command)+len(store.Result) <= maxStoreBytes
}

// refuse returns the refusal for a call that has grown the machine by so many bytes.
func (b *bounds) refuse(growth int64) *core.Failure {
	raise(&b.refused, growth)
	return b.refusal
}

// raise makes most at least n. Other goroutines may only reset it.
func raise(most *atomic.Int64, n int64) {
	if n > most.Load() {
		most.Store(n)
	}
}

// noteAllocated records what a call has allocated, unless every bound allows that.
func (b *bounds) noteAllocated(bytes int64) {
	if bytes > minCallBytes {
		raise(&b.mostAllocated, bytes)
	}
}

// TakePeak returns the most bytes that entries have needed since the last call; see
// Machine.TakePeak. It may be called from any goroutine.
func (st *State) TakePeak() int64 {
	return st.bounds.mostSize.Swap(0) + st.bounds.mostAllocated.Swap(0)
}

// TakeRefusedGrowth returns the largest growth, in bytes, that a bound has refused since the last
// call, or zero. It may be called from any goroutine.
func (st *State) TakeRefusedGrowth() int64 { return st.bounds.refused.Swap(0) }

// RoomFor tells a leader how to admit a command; see Machine.RoomFor. It may be called from any
// goroutine.
func (st *State) RoomFor(command []byte) (least int64, isBoundable, isDeferred bool) {
	switch string(calls.Name(command)) {
	case requests.FireCommand, names.Timers, requests.AnswerCommand, requests.CallsCommand:
		if string(command) == calls.Resume {
			least = st.waiting.least()
		}
		return least, true, true
	case names.Push, names.Rollback, names.Upgrade, names.Undo:
		return 0, true, false
	}
	for range calls.Functions(command, false) {
		return 0, true, false
	}
	return 0, false, false
}

// AllowsWaiting reports whether the feature level lets timers and answers wait for room. It may be
// called from any goroutine.
func (st *State) AllowsWaiting() bool { return st.bounds.isEnabled.Load() }
