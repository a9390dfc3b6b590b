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

// footprint publishes the memory of the state to other goroutines, and frees what the state does
// not need. It is not replicated, and no result depends on it.
type footprint struct {
	of    *active
	sizes *sizes

	held, idle, past, perEntry atomic.Int64
	needsCompaction            atomic.Bool

	// At the last publish; only for the goroutine that applies.
	inUse int64
	index core.Index
}

// MemoryUse returns the memory of the state on this replica, in bytes. It may be called from any
// goroutine.
//
//	held      the rows, timers and events, without the trees and hash tables that find them
//	idle      the part of held that is gaps too small to be worth a compaction
//	past      an estimate of the part of held that goes away by itself: old versions, and the
//	          gaps that Compact is closing
//	perEntry  how much each of the newest entries has added
func (f *footprint) MemoryUse() (held, idle, past, perEntry int64) {
	return f.held.Load(), f.idle.Load(), f.past.Load(), f.perEntry.Load()
}

// Reclaim is for a node that is short of memory. It frees some of the old versions of rows that no
// snapshot or view needs any more, and lets Compact close smaller gaps than usual. It is called
// between two calls of Apply.
func (f *footprint) Reclaim() {
	rows, timers := f.memories()
	rows.Sweep(reclaimRows)
	timers.Sweep(reclaimRows)
	rows.Plan(true)
	timers.Plan(true)
	f.publishMemory(f.index)
}

// NeedsCompaction reports whether Compact has work. It may be called from any goroutine.
func (f *footprint) NeedsCompaction() bool { return f.needsCompaction.Load() }

// Compact takes one short step to free the memory of deleted rows and old versions, and to close
// the gaps that they leave. It changes no result, and views keep what they show. It reports whether
// the next step can follow at once; otherwise it is done, or waits for a snapshot or a view to end.
// It is called between two calls of Apply.
func (f *footprint) Compact() (canContinue bool) {
	rows, timers := f.memories()
	canContinue = rows.Compact(compactRows) || timers.Compact(compactRows)
	f.publishMemory(f.index)
	return canContinue
}

// Discard frees the state, so that a Restore needs no memory for two. Views and snapshots stay
// valid. The machine must not be used until a Restore has succeeded.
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

// publishMemory updates the figures after the entry at an index. It follows sizes.publish.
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
	f.held.Store(held + f.sizes.events.Load())
	f.idle.Store(held - inUse - gaps)
	f.past.Store(rows.Past() + timers.Past() + gaps)
	if f.index != 0 && index > f.index { // the earlier figure weighs as much as one entry
		f.perEntry.Store((f.perEntry.Load() + max(inUse-f.inUse, 0)) / int64(index-f.index+1))
	}
	f.inUse, f.index = inUse, index
}
