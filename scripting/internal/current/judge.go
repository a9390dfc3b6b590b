package current

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// markerBytes is what a command may add under a bound for each row by which a collection has
// shrunk. A deletion may leave a marker, and a consumer may move a row to another collection.
const markerBytes = 256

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

// BeginCommand takes the baseline of a command, unless its growth does not matter.
func (st *State) BeginCommand(route *script.Routed, isWatched bool) {
	b, isDelivery := &st.bounds, route.Delivery != ""
	b.command.isTaken = false
	isDeferred := b.deferredSize != 0
	mattersToLimit := st.limit.bytes != 0 && b.isEnabled.Load() && (isDelivery || isDeferred)
	if isWatched || b.refusal != nil || mattersToLimit {
		b.command.take(st, isDelivery)
	}
	if b.command.isTaken || st.limit.bytes != 0 || st.timerRoom != 0 {
		st.Writer.Exemptions.Size = st.sizeOf
	}
}

// BeginTransaction is BeginCommand for a transaction.
func (st *State) BeginTransaction() {
	if st.bounds.refusal != nil {
		st.bounds.transaction.take(st, false)
		st.allot()
	}
	st.inTransaction, st.exempted = true, 0
}

// EndTransaction ends BeginTransaction. The caller commits or rolls back.
func (st *State) EndTransaction() { st.inTransaction = false }

// InTransaction reports whether commands must not be committed, because a later one may undo them.
func (st *State) InTransaction() bool { return st.inTransaction }

// BeginDeferred lets the command of a timer or of an answer use the room that its timer or its call
// had. room and size are the results of Room and Size from before the removal of the timer or call.
func (st *State) BeginDeferred(room, size int64) {
	st.timerRoom, st.bounds.deferredSize = room, size
}

// EndDeferred ends BeginDeferred.
func (st *State) EndDeferred() { st.timerRoom, st.bounds.deferredSize = 0, 0 }

// Judge returns the result of a command whose growth matters, or the failure that undoes it, and
// the growth if that was measured. What the command has exempted does not count.
func (st *State) Judge(result core.Result, room int64) (_ core.Result, growth int64) {
	exempted, events := st.Writer.Exemptions.Take()
	if result.Failure != nil {
		return result, 0
	}
	if st.inTransaction {
		st.exempted += exempted
	}
	st.bounds.result, st.bounds.command.exemptEvents = len(result.Value), events
	growth, f := st.judgeCommand(st.limit.extend(room, exempted), exempted)
	if f != nil {
		result, st.Writer.Wait = core.Result{Failure: f}, nil
	}
	return result, growth
}

// judgeCommand returns the growth of a command that has succeeded, if that was measured, and a
// failure if it has to be undone. room is a result of Room.
func (st *State) judgeCommand(room, exempted int64) (growth int64, f *core.Failure) {
	b := &st.bounds
	if !b.command.isTaken {
		return 0, st.Exceeds(room)
	}
	b.command.events = st.Effects.Growth()
	b.command.exemptEvents = min(b.command.exemptEvents, max(b.command.events, 0))
	c := b.command.change(st, exempted)
	if st.inTransaction { // which is judged as a whole
		b.transaction.events += b.command.events
		b.transaction.exemptEvents += b.command.exemptEvents
		return c.growth, nil
	}
	if room != 0 && b.isEnabled.Load() && c.state < 0 {
		room = max(room, room+c.id) // the id of a delivery must not prevent a deletion
	}
	needed := c.state
	if f = st.Exceeds(room); f == nil {
		if f, needed = st.exceedsBound(&b.command, c), c.growth; needed <= 0 {
			needed = c.gross
		}
	}
	if f != nil && b.deferredSize != 0 {
		st.waiting.note(needed)
	}
	return c.growth, f
}

// JudgeTransaction returns a failure if a transaction has to be undone.
func (st *State) JudgeTransaction(result core.Result, room int64) *core.Failure {
	st.bounds.result = len(result.Value)
	if f := st.Exceeds(st.limit.extend(room, st.exempted)); f != nil || st.bounds.refusal == nil {
		return f
	}
	return st.exceedsBound(&st.bounds.transaction, st.bounds.transaction.change(st, st.exempted))
}

// exceedsBound returns a failure if a change violates the entry's bound.
func (st *State) exceedsBound(from *baseline, c sizeChange) *core.Failure {
	b, size := &st.bounds, st.Size()+st.Effects.EventBytes()+from.events
	paysForResult := c.state+int64(b.result) <= 2*markerBytes
	isDeletion := c.growth < 0 && paysForResult
	switch {
	case st.MustShrink() && !isDeletion:
		return b.refusal
	case c.growth > 0 && size > b.bytes:
		return b.refuse(c.growth)
	case c.gross > 0 && b.memory.peak != 0 && size > b.memory.exempt:
		raise(&b.refused, c.gross)
		return LacksMemory("the machine would grow beyond %s, even by state.exempt", b.memory.exempt)
	}
	return nil
}

func (b *baseline) take(st *State, isDelivery bool) {
	*b = baseline{
		isTaken: true, size: max(st.Size(), st.bounds.deferredSize), rows: b.rows[:0],
		isDelivery: isDelivery,
	}
	for number := range st.Writer.Collections {
		b.rows = append(b.rows, st.Live.Len(number))
	}
	if isDelivery {
		b.ids = st.Space.SizeOf(st.Writer.DeliveriesAt())
	}
}

// change compares the current state with the baseline.
func (b *baseline) change(st *State, exempted int64) (c sizeChange) {
	if b.isDelivery {
		c.id = st.Space.SizeOf(st.Writer.DeliveriesAt()) - b.ids
	}
	c.state = st.Size() - b.size - c.id - exempted
	var removed int64
	for number, rows := range b.rows {
		removed += int64(max(rows-st.Live.Len(number), 0))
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
