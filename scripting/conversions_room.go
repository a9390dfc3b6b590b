package scripting

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// A conversion waits for room in two ways, and writes no entries meanwhile:
//
//   - A step that meets the memory bound stops the conversion, which is replicated state. Once the
//     row fits, the leader sets the size limit again, to the same value; see Machine.SetMaxSize.
//   - No bound of the disks applies to a step. So the timekeeper asks for none while the disks have
//     no room for the growth of the last one.

// The failures of a conversion that has met the memory bound.
const (
	noMemoryForRows = core.CodeMemoryFull + ": a node has no memory for the converted rows. " +
		"Delete rows, or give the nodes more memory; "
	// storedLackOfMemory is part of the state, so it must never change.
	storedLackOfMemory = noMemoryForRows + "machine set --max-size then continues the conversion"
	// shownLackOfMemory replaces it in the answers to queries.
	shownLackOfMemory = noMemoryForRows + "the conversion then continues by itself"
)

// conversionRoom tells other goroutines what the conversions need. It is not replicated, and no
// result depends on it.
type conversionRoom struct {
	// growth has, by the number of a map, the bytes that its last step has added, or else those that
	// the row would add at which it has stopped. It lacks the steps before a snapshot.
	growth map[int]int64

	published atomic.Pointer[conversionNeeds] // nil: no map is being converted
}

// conversionNeeds describes the conversions after a batch of entries. It is never changed.
type conversionNeeds struct {
	stopped []string // the maps whose next row cannot be converted
	waiting []string // those of them that lack memory
	least   int64    // the smallest growth that one of waiting needs; at least 1

	next   string // the map that the next step converts; empty: none
	growth int64  // by its last step; zero if Fire also frees rows
}

// note records the growth for a map.
func (r *conversionRoom) note(number int, bytes int64) {
	if r.growth == nil {
		r.growth = map[int]int64{}
	}
	r.growth[number] = bytes
}

func (r *conversionRoom) needs() conversionNeeds {
	if n := r.published.Load(); n != nil {
		return *n
	}
	return conversionNeeds{}
}

// StoppedConversions returns the maps whose next row cannot be converted. It may be called
// from any goroutine.
func (m *Machine) StoppedConversions() []string {
	return m.builder.StoppedConversions()
}

// StoppedConversions implements Machine.StoppedConversions, for any goroutine.
func (b *builder) StoppedConversions() []string {
	return slices.Clone(b.conversionRoom.needs().stopped)
}

// WaitingConversions returns those of StoppedConversions that lack memory. To try them again is in
// vain unless the machine may grow by least bytes. It may be called from any goroutine.
func (m *Machine) WaitingConversions() (maps []string, least int64) {
	return m.builder.WaitingConversions()
}

// WaitingConversions implements Machine.WaitingConversions, for any goroutine.
func (b *builder) WaitingConversions() (maps []string, least int64) {
	n := b.conversionRoom.needs()
	return slices.Clone(n.waiting), n.least
}

// GrowingConversion returns the map that Fire converts next, and the bytes that its last step has
// added. These are zero if Fire also has rows to free. It may be called from any
// goroutine.
func (m *Machine) GrowingConversion() (name string, growth int64) {
	return m.builder.GrowingConversion()
}

// GrowingConversion implements Machine.GrowingConversion, for any goroutine.
func (b *builder) GrowingConversion() (name string, growth int64) {
	n := b.conversionRoom.needs()
	return n.next, n.growth
}

// watchConversions publishes the state of the conversions, and reports whether one continues.
// frees says that Fire also has rows to free, which must not wait.
func (b *builder) watchConversions(frees bool) (goOn bool) {
	var n conversionNeeds
	for c, now := range b.conversions {
		name, growth := b.writer.Collections[c.Of].Name, max(b.conversionRoom.growth[c.Of], 0)
		if !isStopped(b.live, c.Of, now) {
			if n.next == "" {
				n.next, n.growth = name, growth
			}
			continue
		}
		n.stopped = append(n.stopped, name)
		if now.Failure == storedLackOfMemory {
			n.waiting = append(n.waiting, name)
			if n.least == 0 || growth < n.least {
				n.least = max(growth, 1)
			}
		}
	}
	if frees {
		n.growth = 0
	}
	if published := &b.conversionRoom.published; n.stopped != nil || n.next != "" {
		published.Store(new(n))
	} else if published.Load() != nil {
		published.Store(nil)
	}
	return n.next != ""
}

// storedFailure returns the failure of a conversion for the result of a command.
func storedFailure(c script.Conversion) string { return c.Failure }

// shownFailure returns the failure of a conversion for the answer to a query.
func shownFailure(c script.Conversion) string {
	if c.Failure == storedLackOfMemory {
		return shownLackOfMemory
	}
	return c.Failure
}
