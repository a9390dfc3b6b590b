package current

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// Commands and queries wait during a call of Reclaim or Compact. These bound its work, in rows.
const (
	reclaimRows = 128 << 10
	compactRows = 32 << 10 // about a millisecond
)

// Footprint publishes the size and the memory of the state to other goroutines, and frees what the
// state does not need. It is not replicated, and no result depends on it.
type Footprint struct {
	of *State

	bytes, limit, events       atomic.Int64
	held, idle, past, perEntry atomic.Int64
	needsCompaction            atomic.Bool

	// At the last publish; only for the goroutine that applies.
	inUse int64
	index core.Index
}

// NewFootprint returns the Footprint of a state.
func NewFootprint(of *State) Footprint { return Footprint{of: of} }

// Size returns the published size of the state and its limit. It may be called from any goroutine.
func (f *Footprint) Size() (bytes, limit int64) { return f.bytes.Load(), f.limit.Load() }

// EventBytes returns the published size of the events. It may be called from any goroutine.
func (f *Footprint) EventBytes() int64 { return f.events.Load() }

// MemoryUse returns the published memory of the state; see Machine.MemoryUse. It may be called from
// any goroutine.
func (f *Footprint) MemoryUse() (held, idle, past, perEntry int64) {
	return f.held.Load(), f.idle.Load(), f.past.Load(), f.perEntry.Load()
}

// Reclaim frees old versions of rows; see Machine.Reclaim.
func (f *Footprint) Reclaim() {
	rows, timers := f.memories()
	rows.Sweep(reclaimRows)
	timers.Sweep(reclaimRows)
	rows.Plan(true)
	timers.Plan(true)
	f.PublishMemory(f.index)
}

// NeedsCompaction reports whether Compact has work. It may be called from any goroutine.
func (f *Footprint) NeedsCompaction() bool { return f.needsCompaction.Load() }

// Compact takes one step to free memory; see Machine.Compact.
func (f *Footprint) Compact() (canContinue bool) {
	rows, timers := f.memories()
	canContinue = rows.Compact(compactRows) || timers.Compact(compactRows)
	f.PublishMemory(f.index)
	return canContinue
}

// Discard frees the state; see Machine.Discard.
func (f *Footprint) Discard() {
	rows, timers := f.memories()
	st := f.of
	st.Space = state.New(st.Space.Names())
	st.Live = st.Space.Live()
	st.Effects.Replace(effects.New().Space())
	rows.Discard()
	timers.Discard()
}

func (f *Footprint) memories() (rows, timers state.Memory) {
	return f.of.Space.Memory(), f.of.Effects.Space().Memory()
}

// PublishSize updates the results of Size and EventBytes.
func (f *Footprint) PublishSize() {
	st := f.of
	size, events := st.Size(), st.Effects.EventBytes()
	raise(&st.bounds.mostSize, size+events)
	if size != f.bytes.Load() {
		f.bytes.Store(size)
	}
	if events != f.events.Load() {
		f.events.Store(events)
	}
	if st.limit.bytes != f.limit.Load() {
		f.limit.Store(st.limit.bytes)
	}
}

// PublishMemory updates the figures after the entry at an index. It follows PublishSize.
func (f *Footprint) PublishMemory(index core.Index) {
	rows, timers := f.memories()
	gaps, hasWork := rows.Plan(false)
	timersGaps, timersHaveWork := timers.Plan(false)
	if needs := hasWork || timersHaveWork; needs != f.needsCompaction.Load() {
		f.needsCompaction.Store(needs)
	}
	f.of.publishUnfreed()
	held, inUse := rows.Bytes()
	timersHeld, timersInUse := timers.Bytes()
	held, inUse, gaps = held+timersHeld, inUse+timersInUse, gaps+timersGaps
	f.held.Store(held + f.events.Load())
	f.idle.Store(held - inUse - gaps)
	f.past.Store(rows.Past() + timers.Past() + gaps)
	if f.index != 0 && index > f.index { // the earlier figure weighs as much as one entry
		f.perEntry.Store((f.perEntry.Load() + max(inUse-f.inUse, 0)) / int64(index-f.index+1))
	}
	f.inUse, f.index = inUse, index
}

// The memory of deleted rows, past versions and dropped indexes is freed by later commits, once no
// view needs it. That differs between replicas and changes no result. An idle machine has no
// commits; see Compact.

// minUnfreed is the number of rows and versions that may wait for the next commands.
const minUnfreed = 4096

// Unfreed counts the rows and versions whose memory is yet to be freed; see Machine.Unfreed. It may
// be called from any goroutine.
func (st *State) Unfreed() int { return int(st.unfreed.Load()) }

// publishUnfreed updates the result of Unfreed.
func (st *State) publishUnfreed() {
	now := int64(st.Space.Cuts.Unfreed())
	if now < minUnfreed {
		now = 0
	}
	if now != st.unfreed.Load() {
		st.unfreed.Store(now)
	}
}

// paceBytes is what commands may allocate between two looks at the memory of the process.
const paceBytes = 8 << 20

// Pace counts what a command has allocated, and collects the garbage of commands while the process
// is near its memory limit. The runtime collects concurrently, and commands that make long strings
// allocate faster than it frees them, also if they are refused and undone. No result depends on it.
func (st *State) Pace(bytes int64) {
	if st.allocated += bytes; st.allocated >= paceBytes {
		garbage.Prepare(int(st.allocated)) // a committed entry runs even without room
		st.allocated = 0
	}
}
