package scripting

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// Commands and queries wait during a call of Reclaim or Compact. These bound its work, in rows.
const (
	reclaimRows = 128 << 10
	compactRows = 32 << 10 // about a millisecond
)

// footprint publishes the size and the memory of the state to other goroutines, and frees what the
// state does not need. It is not replicated, and no result depends on it.
type footprint struct {
	of *active

	bytes, limit, events       atomic.Int64
	held, idle, past, perEntry atomic.Int64
	needsCompaction            atomic.Bool

	// At the last publish; only for the goroutine that applies.
	inUse int64
	index core.Index
}

// newFootprint returns the Footprint of a state.
func newFootprint(of *active) footprint { return footprint{of: of} }

// Size returns the published size of the state and its limit. It may be called from any goroutine.
func (f *footprint) Size() (bytes, limit int64) { return f.bytes.Load(), f.limit.Load() }

// EventBytes returns the published size of the events. It may be called from any goroutine.
func (f *footprint) EventBytes() int64 { return f.events.Load() }

// MemoryUse returns the memory of the state on this replica, in bytes. It may be called from any
// goroutine.
//
//	held      the rows, timers and events, without the trees and hash tables that find them
//	idle      the part of held that is gaps too small to be worth a compaction
//	past      an estimate of the part of held that goes away by itself: old versions, and the
//	          gaps that Compact is closing
//	perEntry  how much each of the newest entries has added
func (m *Machine) MemoryUse() (held, idle, past, perEntry int64) {
	return m.footprint.MemoryUse()
}

// MemoryUse returns the published memory of the state; see Machine.MemoryUse. It may be called from
// any goroutine.
func (f *footprint) MemoryUse() (held, idle, past, perEntry int64) {
	return f.held.Load(), f.idle.Load(), f.past.Load(), f.perEntry.Load()
}

// Reclaim is for a node that is short of memory. It frees some of the old versions of rows that no
// snapshot or view needs any more, and lets Compact close smaller gaps than usual. It is called
// between two calls of Apply.
func (m *Machine) Reclaim() { m.footprint.Reclaim() }

// Reclaim frees old versions of rows; see Machine.Reclaim.
func (f *footprint) Reclaim() {
	rows, timers := f.memories()
	rows.Sweep(reclaimRows)
	timers.Sweep(reclaimRows)
	rows.Plan(true)
	timers.Plan(true)
	f.publishMemory(f.index)
}

// NeedsCompaction reports whether Compact has work. It may be called from any goroutine.
func (m *Machine) NeedsCompaction() bool { return m.footprint.NeedsCompaction() }

// NeedsCompaction reports whether Compact has work. It may be called from any goroutine.
func (f *footprint) NeedsCompaction() bool { return f.needsCompaction.Load() }

// Compact takes one short step to free the memory of deleted rows and old versions, and to close
// the gaps that they leave. It changes no result, and views keep what they show. It reports whether
// the next step can follow at once; otherwise it is done, or waits for a snapshot or a view to end.
// It is called between two calls of Apply.
func (m *Machine) Compact() (canContinue bool) { return m.footprint.Compact() }

// Compact takes one step to free memory; see Machine.Compact.
func (f *footprint) Compact() (canContinue bool) {
	rows, timers := f.memories()
	canContinue = rows.Compact(compactRows) || timers.Compact(compactRows)
	f.publishMemory(f.index)
	return canContinue
}

// Discard frees the state, so that a Restore needs no memory for two. Views and snapshots stay
// valid. The machine must not be used until a Restore has succeeded.
func (m *Machine) Discard() { m.footprint.Discard() }

// Discard frees the state; see Machine.Discard.
func (f *footprint) Discard() {
	rows, timers := f.memories()
	a := f.of
	a.space = state.New(a.space.Names())
	a.live = a.space.Live()
	a.effects.Replace(effects.New().Space())
	rows.Discard()
	timers.Discard()
}

func (f *footprint) memories() (rows, timers state.Memory) {
	return f.of.space.Memory(), f.of.effects.Space().Memory()
}

// PublishSize updates the results of Size and EventBytes.
func (f *footprint) PublishSize() {
	a := f.of
	size, events := a.size(), a.effects.EventBytes()
	raise(&a.bounds.mostSize, size+events)
	if size != f.bytes.Load() {
		f.bytes.Store(size)
	}
	if events != f.events.Load() {
		f.events.Store(events)
	}
	if a.limit.bytes != f.limit.Load() {
		f.limit.Store(a.limit.bytes)
	}
}

// publishMemory updates the figures after the entry at an index. It follows PublishSize.
func (f *footprint) publishMemory(index core.Index) {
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
