package current

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// migrationSlack is what migrate may add under any bound, such as a mark that it has run. It
// decides which commands fail, so it must never change.
const migrationSlack = 4 << 10

// MigrationBound is the bound of an entry that changes the script. The zero value bounds nothing.
type MigrationBound struct {
	*bounds
	allowed int64 // what a call may allocate, if that is below the limit of its script; else zero
	room    int64 // see State.MemoryRoom

	peaks *bounds // for noteAllocated, also without a bound; nil: no entry runs the call
}

// BoundMigration applies the bound of the entry to the calls of s, until restore is called.
func (st *State) BoundMigration(s *script.Script) (b MigrationBound, restore func()) {
	b.peaks = &st.bounds
	if st.bounds.refusal == nil {
		return b, func() {}
	}
	declared := s.Limits()
	b.bounds, b.room = &st.bounds, st.MemoryRoom()
	if b.memory.peak != 0 {
		st.allot()
		if b.memory.allowed.call < declared.Bytes {
			b.allowed = b.memory.allowed.call
			s.Limit(script.Usage{Steps: declared.Steps, Bytes: b.allowed})
		}
	}
	return b, func() { s.Limit(declared) }
}

// Room returns by how many bytes the state may grow, or math.MaxInt64.
func (b MigrationBound) Room() int64 {
	if b.bounds == nil {
		return math.MaxInt64
	}
	return b.room
}

// Judge runs a call of migrate or rollback in s, and fails it if it exceeds the bound. A rollback
// is the way out of a bad push, so its growth counts as exempt.
func (b MigrationBound) Judge(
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
		return core.Result{Failure: LacksMemory(allocatesTooMuch, b.allowed)}
	case r.Failure != nil || size <= before+migrationSlack:
	case kind == script.Migrate && size > b.bytes:
		return core.Result{Failure: b.refuse(size - before)}
	case b.memory.peak != 0 && size > b.memory.exempt:
		raise(&b.refused, size-before)
		return core.Result{Failure: LacksMemory("the machine would grow beyond %s", b.memory.exempt)}
	}
	return r
}

// RecordMigrated adds a version to stored.MigratedName, undoes AcceptMigrated, and commits.
func (st *State) RecordMigrated(version int) {
	st.WithdrawAcceptance(0)
	space := st.Space
	if !slices.Contains(space.Names(), stored.MigratedName) {
		if _, err := space.Arrange(append(space.Names(), stored.MigratedName)); err != nil {
			return // no room for a collection; the rollback has warned, and must not fail for this
		}
	}
	at := slices.Index(space.Names(), stored.MigratedName)
	space.Set(at, state.IntegerKey(nil, int64(version)), value.AppendNumber(nil, float64(version)))
	space.Commit()
	st.Live = space.Live()
}

// AcceptMigrated records that a version runs despite the rows of stored.MigratedName, and commits.
func (st *State) AcceptMigrated(version int) {
	st.setAccepted(value.AppendNumber(nil, float64(version)))
}

// WithdrawAcceptance undoes AcceptMigrated if its version is later than the one that runs now.
func (st *State) WithdrawAcceptance(running int) {
	if stored.AcceptedBy(st.Space.Live()) > running {
		st.setAccepted(nil)
	}
}

func (st *State) setAccepted(val []byte) {
	if at := slices.Index(st.Space.Names(), stored.MigratedName); at >= 0 {
		st.Space.Set(at, stored.AcceptedKey(), val)
		st.Space.Commit()
		st.Live = st.Space.Live()
	}
}
