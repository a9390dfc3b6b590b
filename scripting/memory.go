package scripting

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// reclaimRows bounds the work of one call of Reclaim, during which commands and queries wait.
const reclaimRows = 128 << 10

// footprint publishes the memory of the state to other goroutines, and frees what the state does
// not need. It is not replicated, and no result depends on it.
type footprint struct {
	of    *active
	sizes *sizes

	held, idle, past, perEntry atomic.Int64

	// At the last publish; only for the goroutine that applies.
	inUse int64
	index core.Index
}

// MemoryUse returns the memory of the state on this replica, in bytes. It may be called from any
// goroutine.
//
//	held      the rows, timers and events, without the trees and hash tables that find them
//	idle      the part of held that is free, but only for rows as long as the deleted ones
//	past      an estimate of the part of held that is old versions; see Reclaim
//	perEntry  how much each of the newest entries has added
func (f *footprint) MemoryUse() (held, idle, past, perEntry int64) {
	return f.held.Load(), f.idle.Load(), f.past.Load(), f.perEntry.Load()
}

// Reclaim frees some of the old versions of rows that no snapshot or view needs any more. Commands
// do that too, so it is for a machine that gets none. It is called between two calls of Apply.
func (f *footprint) Reclaim() {
	rows, timers := f.memories()
	rows.Sweep(reclaimRows)
	timers.Sweep(reclaimRows)
	f.publishMemory(f.index)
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
	held, inUse := rows.Bytes()
	timersHeld, timersInUse := timers.Bytes()
	held, inUse = held+timersHeld, inUse+timersInUse
	f.held.Store(held + f.sizes.events.Load())
	f.idle.Store(held - inUse)
	f.past.Store(rows.Past() + timers.Past())
	if f.index != 0 && index > f.index { // the earlier figure weighs as much as one entry
		f.perEntry.Store((f.perEntry.Load() + max(inUse-f.inUse, 0)) / int64(index-f.index+1))
	}
	f.inUse, f.index = inUse, index
}
