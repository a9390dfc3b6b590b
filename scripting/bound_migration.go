package scripting

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// migrationSlack is what migrate may add under any bound, such as a mark that it has run. It
// decides which commands fail, so it must never change.
const migrationSlack = 4 << 10

// changesScript reports whether a reserved command may run migrate, rollback or invariant.
func changesScript(name string) bool {
	return name == pushCommand || name == rollbackCommand || name == upgradeCommand
}

// migrationBound is the bound of an entry that changes the script. The zero value bounds nothing.
type migrationBound struct {
	*bounds
	allowed int64 // what a call may allocate, if that is below the limit of its script; else zero
	room    int64 // see State.MemoryRoom

	peaks *bounds // for noteAllocated, also without a bound; nil: no entry runs the call
}

// boundMigration applies the bound of the entry to the calls of s, until restore is called.
func (a *active) boundMigration(s *script.Script) (b migrationBound, restore func()) {
	b.peaks = &a.bounds
	if a.bounds.refusal == nil {
		return b, func() {}
	}
	declared := s.Limits()
	b.bounds, b.room = &a.bounds, a.memoryRoom()
	if b.memory.peak != 0 {
		a.allot()
		if b.memory.allowed.call < declared.Bytes {
			b.allowed = b.memory.allowed.call
			s.Limit(script.Usage{Steps: declared.Steps, Bytes: b.allowed})
		}
	}
	return b, func() { s.Limit(declared) }
}

// memoryRoom returns by how many bytes the memory bound of the entry lets the state grow.
func (a *active) memoryRoom() int64 {
	if a.bounds.refusal == nil || a.bounds.memory.peak == 0 {
		return math.MaxInt64
	}
	return a.bounds.memory.exempt - a.size() - a.effects.EventBytes()
}

// judgeOrders returns a failure if there is no room to sort what the builds have left of the orders
// that s adds to those of the script other. room is a result of MigrationBound.Room.
func judgeOrders(s, other *script.Script, v *state.View, room int64) *core.Failure {
	if room == math.MaxInt64 {
		return nil
	}
	begun, _ := buildsIn(v) // Restore has checked them
	var page []state.Pair
	var needed int64
	for _, one := range continued(neededBuilds(v, other, s), begun) {
		for number := one.order(v.Names()).Number; one.next != state.BehindRank; {
			page, one.next = rowsOfStep(page[:0], v, number, one.next)
			if needed += one.memoryFor(page); needed > max(room, 0) {
				return lacksMemory("the new indexes need more than %s", room)
			}
		}
	}
	return nil
}

// Room returns by how many bytes the state may grow, or math.MaxInt64.
func (b migrationBound) Room() int64 {
	if b.bounds == nil {
		return math.MaxInt64
	}
	return b.room
}

// callWithin is callWithVersion, which fails if it exceeds a bound.
func callWithin(
	bound migrationBound, s *script.Script, e *core.Entry, space *state.Space, fx *effects.Store,
	kind script.Kind, version int,
) core.Result {
	return bound.judge(s, space, fx, kind, func() core.Result {
		return callWithVersion(s, e, space, fx, kind, version)
	})
}

// judge runs a call of migrate or rollback in s, and fails it if it exceeds the bound. A rollback
// is the way out of a bad push, so its growth counts as exempt.
func (b migrationBound) judge(
	s *script.Script, space *state.Space, fx *effects.Store, kind script.Kind, call func() core.Result,
) core.Result {
	if b.peaks != nil {
		defer func() { b.peaks.noteAllocated(s.Used().Bytes) }()
	}
	if b.bounds == nil {
		return call()
	}
	measure := func() int64 {
		return s.SizeIn(space, s.Orders()) + fx.TimerBytes() + fx.EventBytes() + fx.Growth()
	}
	before := measure()
	r := call()
	switch size := measure(); {
	case r.Failure != nil && b.allowed != 0 && s.Used().Bytes > b.allowed:
		return core.Result{Failure: lacksMemory(allocatesTooMuch, b.allowed)}
	case r.Failure != nil || size <= before+migrationSlack:
	case kind == script.Migrate && size > b.bytes:
		return core.Result{Failure: b.refuse(size - before)}
	case b.memory.peak != 0 && size > b.memory.exempt:
		raise(&b.refused, size-before)
		return core.Result{Failure: lacksMemory("the machine would grow beyond %s", b.memory.exempt)}
	}
	return r
}
