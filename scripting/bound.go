package scripting

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Only running a command shows whether it deletes. So a leader that is short of room proposes it
// with a bound, which every replica enforces as it does the size limit: it runs the command, and
// undoes it if it has grown the machine. A bound counts events too. It applies to the functions
// migrate and rollback. Only its memory bound applies to conversions and to new indexes.

// markerBytes is what a command may add under a bound for each row by which a collection has
// shrunk. A deletion may leave a marker, and a consumer may move a row to another collection.
const markerBytes = 256

// itemBytes is more than an item of a store counts beyond its key and its value.
const itemBytes = 256

// maxStoreBytes bounds a command of IsStore with its result. It must never change.
const maxStoreBytes = 16 << 10

// bounds has what the limits of room need besides the size limit.
type bounds struct {
	isEnabled atomic.Bool   // the feature level is at least core.LevelBounds; see AllowsWaiting
	isLenient bool          // the feature level is at least core.LevelStandingBounds; see allows
	refusal   *core.Failure // of the current entry; nil: it has no bound
	bytes     int64         // of the state and the events, under that bound; see mustShrink
	memory    memoryBound
	result    int // the length of the result that is judged

	// deferredSize is the size from before the timer or the call was removed whose command runs. It
	// is zero for other commands.
	deferredSize int64

	command, transaction baseline

	refused atomic.Int64 // see TakeRefusedGrowth; it is not replicated

	mostSize, mostAllocated atomic.Int64 // see TakePeak; they are not replicated
}

// baseline is the state before a command or a transaction.
type baseline struct {
	isTaken bool
	size    int64
	rows    []int // of each collection that the script declares
	events  int64 // the bytes that its commands have added to the history

	exemptEvents int64 // the part of events that was emitted within state.exempt

	isDelivery bool  // the command stores the id of a webhook's delivery
	ids        int64 // then the size of all such ids
}

// sizeChange is what a command or a transaction has done, in bytes.
type sizeChange struct {
	state  int64 // to the size, without id
	id     int64 // to the ids of deliveries
	growth int64 // with the events; negative if it has shrunk the state, or has only left markers
	gross  int64 // the same with what the script has exempted
}

// SetBound makes the commands of the following entries fail with a refusal if they grow the machine
// beyond so many bytes of Size and EventBytes together. A nil refusal ends that. If bytes is
// negative, they also fail unless they free as much as their result takes.
//
// Nodes call it for a session.Bound: all replicas must do so before and after the same entry.
func (m *Machine) SetBound(bytes int64, refusal *core.Failure) {
	m.active.SetBound(bytes, refusal)
}

// SetBound sets the bound of the following entries; see Machine.SetBound.
func (a *active) SetBound(bytes int64, refusal *core.Failure) {
	a.bounds.bytes, a.bounds.refusal = bytes, refusal
}

// SetLevel sets the feature level of the group for the following entries.
func (a *active) SetLevel(level core.FeatureLevel) {
	a.effects.UseShares(level)
	a.bounds.isEnabled.Store(level >= core.LevelBounds)
	a.bounds.isLenient = level >= core.LevelStandingBounds
}

// Refusal returns the failure of a command that exceeds the bound of the entry, or nil if the entry
// has no bound.
func (a *active) Refusal() *core.Failure { return a.bounds.refusal }

// MustShrink reports whether the bound of the entry lets only deletions pass.
func (a *active) MustShrink() bool { return a.bounds.refusal != nil && a.bounds.bytes < 0 }

// allows reports whether the bound of the entry, if there is one, leaves room for so many bytes.
// Below core.LevelStandingBounds, any bound counts as a lack of room.
func (a *active) allows(bytes int) bool {
	b := &a.bounds
	if b.refusal == nil || !b.isLenient {
		return b.refusal == nil
	}
	size := a.size() + a.effects.EventBytes() + int64(bytes)
	return size <= b.bytes && (b.memory.peak == 0 || size <= b.memory.exempt)
}

// allowsStore reports whether no bound can refuse a store of n items with so many bytes.
func (a *active) allowsStore(store *script.Store, n, bytes int) bool {
	if a.bounds.refusal == nil {
		return true
	}
	return len(store.Result) <= minResultBytes && a.allows(n*itemBytes+bytes)
}

// IsStore reports whether a command only sets one short item; see session.Contract.Storer.
func (m *Machine) IsStore(command []byte) bool { return m.active.IsStore(command) }

// IsStore reports whether a command only sets one short item; see session.Contract.Storer.
func (a *active) IsStore(command []byte) bool {
	store := a.writer.Stores[script.Text(calls.Name(command))]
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

// TakePeak returns the most bytes that the entries have needed since the last call: the highest sum
// of Size and EventBytes, plus the largest allocation of a call if that exceeds 16 MiB. It may be
// called from any goroutine.
func (m *Machine) TakePeak() int64 { return m.active.TakePeak() }

// TakePeak returns the most bytes that entries have needed since the last call; see
// Machine.TakePeak. It may be called from any goroutine.
func (a *active) TakePeak() int64 {
	return a.bounds.mostSize.Swap(0) + a.bounds.mostAllocated.Swap(0)
}

// TakeRefusedGrowth returns the largest growth, in bytes, that a bound has refused since the last
// call, or zero. It may be called from any goroutine.
func (m *Machine) TakeRefusedGrowth() int64 { return m.active.TakeRefusedGrowth() }

// TakeRefusedGrowth returns the largest growth, in bytes, that a bound has refused since the last
// call, or zero. It may be called from any goroutine.
func (a *active) TakeRefusedGrowth() int64 { return a.bounds.refused.Swap(0) }

// RoomFor tells a leader how to admit a command. It may be called from any goroutine.
//
//   - isBoundable: it runs functions of the script, to which SetBound applies.
//   - isDeferred: these are of timers or answers, which wait for room if they are refused.
//   - least: it is in vain unless the machine may grow by so many bytes.
func (m *Machine) RoomFor(command []byte) (least int64, isBoundable, isDeferred bool) {
	return m.active.RoomFor(command)
}

// RoomFor tells a leader how to admit a command; see Machine.RoomFor. It may be called from any
// goroutine.
func (a *active) RoomFor(command []byte) (least int64, isBoundable, isDeferred bool) {
	switch string(calls.Name(command)) {
	case fireCommand, timersCommand, answerCommand, callsCommand:
		if string(command) == calls.Resume {
			least = a.waiting.least()
		}
		return least, true, true
	case pushCommand, rollbackCommand, upgradeCommand, names.Undo:
		return 0, true, false
	}
	for range calls.Functions(command, false) {
		return 0, true, false
	}
	return 0, false, false
}

// beginCommand takes the baseline of a command, unless its growth does not matter.
func (a *active) beginCommand(route *script.Routed, isWatched bool) {
	b, isDelivery := &a.bounds, route.Delivery != ""
	b.command.isTaken = false
	isDeferred := b.deferredSize != 0
	mattersToLimit := a.limit.bytes != 0 && b.isEnabled.Load() && (isDelivery || isDeferred)
	if isWatched || b.refusal != nil || mattersToLimit {
		b.command.take(a, isDelivery)
	}
	if b.command.isTaken || a.limit.bytes != 0 || a.timerRoom != 0 {
		a.writer.Exemptions.Size = a.sizeOf
	}
}

// beginTransaction is beginCommand for a transaction.
func (a *active) beginTransaction() {
	if a.bounds.refusal != nil {
		a.bounds.transaction.take(a, false)
		a.allot()
	}
	a.inTransaction, a.exempted = true, 0
}

// EndTransaction ends BeginTransaction. The caller commits or rolls back.
func (a *active) EndTransaction() { a.inTransaction = false }

// InTransaction reports whether commands must not be committed, because a later one may undo them.
func (a *active) InTransaction() bool { return a.inTransaction }

// BeginDeferred lets the command of a timer or of an answer use the room that its timer or its call
// had. room and size are the results of Room and Size from before the removal of the timer or call.
func (a *active) BeginDeferred(room, size int64) { a.timerRoom, a.bounds.deferredSize = room, size }

// EndDeferred ends BeginDeferred.
func (a *active) EndDeferred() { a.timerRoom, a.bounds.deferredSize = 0, 0 }

// judge returns the result of a command whose growth matters, or the failure that undoes it, and
// the growth if that was measured. What the command has exempted does not count.
func (a *active) judge(result core.Result, room int64) (_ core.Result, growth int64) {
	exempted, events := a.writer.Exemptions.Take()
	if result.Failure != nil {
		return result, 0
	}
	if a.inTransaction {
		a.exempted += exempted
	}
	a.bounds.result, a.bounds.command.exemptEvents = len(result.Value), events
	growth, f := a.judgeCommand(a.limit.extend(room, exempted), exempted)
	if f != nil {
		result, a.writer.Wait = core.Result{Failure: f}, nil
	}
	return result, growth
}

// judgeCommand returns the growth of a command that has succeeded, if that was measured, and a
// failure if it has to be undone. room is a result of Room.
func (a *active) judgeCommand(room, exempted int64) (growth int64, f *core.Failure) {
	b := &a.bounds
	if !b.command.isTaken {
		return 0, a.exceeds(room)
	}
	b.command.events = a.effects.Growth()
	b.command.exemptEvents = min(b.command.exemptEvents, max(b.command.events, 0))
	c := b.command.change(a, exempted)
	if a.inTransaction { // which is judged as a whole
		b.transaction.events += b.command.events
		b.transaction.exemptEvents += b.command.exemptEvents
		return c.growth, nil
	}
	if room != 0 && b.isEnabled.Load() && c.state < 0 {
		room = max(room, room+c.id) // the id of a delivery must not prevent a deletion
	}
	needed := c.state
	if f = a.exceeds(room); f == nil {
		if f, needed = a.exceedsBound(&b.command, c), c.growth; needed <= 0 {
			needed = c.gross
		}
	}
	if f != nil && b.deferredSize != 0 {
		a.waiting.note(needed)
	}
	return c.growth, f
}

// judgeTransaction returns a failure if a transaction has to be undone.
func (a *active) judgeTransaction(result core.Result, room int64) *core.Failure {
	a.bounds.result = len(result.Value)
	if f := a.exceeds(a.limit.extend(room, a.exempted)); f != nil || a.bounds.refusal == nil {
		return f
	}
	return a.exceedsBound(&a.bounds.transaction, a.bounds.transaction.change(a, a.exempted))
}

// exceedsBound returns a failure if a change violates the entry's bound.
func (a *active) exceedsBound(from *baseline, c sizeChange) *core.Failure {
	b, size := &a.bounds, a.size()+a.effects.EventBytes()+from.events
	paysForResult := c.state+int64(b.result) <= 2*markerBytes
	isDeletion := c.growth < 0 && paysForResult
	switch {
	case a.MustShrink() && !isDeletion:
		return b.refusal
	case c.growth > 0 && size > b.bytes:
		return b.refuse(c.growth)
	case c.gross > 0 && b.memory.peak != 0 && size > b.memory.exempt:
		raise(&b.refused, c.gross)
		return lacksMemory("the machine would grow beyond %s, even by state.exempt", b.memory.exempt)
	}
	return nil
}

func (b *baseline) take(a *active, isDelivery bool) {
	*b = baseline{
		isTaken: true, size: max(a.size(), a.bounds.deferredSize), rows: b.rows[:0],
		isDelivery: isDelivery,
	}
	for number := range a.writer.Collections {
		b.rows = append(b.rows, a.live.Len(number))
	}
	if isDelivery {
		b.ids = a.space.SizeOf(a.writer.DeliveriesAt())
	}
}

// change compares the current state with the baseline.
func (b *baseline) change(a *active, exempted int64) (c sizeChange) {
	if b.isDelivery {
		c.id = a.space.SizeOf(a.writer.DeliveriesAt()) - b.ids
	}
	c.state = a.size() - b.size - c.id - exempted
	var removed int64
	for number, rows := range b.rows {
		removed += int64(max(rows-a.live.Len(number), 0))
	}
	growthBy := func(state, events int64) int64 {
		if state < removed*markerBytes {
			return min(state, -1)
		}
		return state + events
	}
	c.growth = growthBy(c.state, b.events-b.exemptEvents)
	c.gross = growthBy(c.state+exempted, b.events)
	return c
}
