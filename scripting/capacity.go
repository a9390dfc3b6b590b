package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// Full is the code of the failure of a command that would grow the state beyond its size limit. No
// script can use it.
const Full = script.Full

// Size returns the size of the state and its limit, in bytes; a limit of zero is none. The size is
// that of the rows, the indexes and the timers, and is equal on all replicas. It may be called from
// any goroutine.
func (m *Machine) Size() (bytes, limit int64) { return m.footprint.Size() }

// EventBytes returns the bytes of the events that the machine keeps. They are in its snapshots, but
// not in Size. It may be called from any goroutine.
func (m *Machine) EventBytes() int64 { return m.footprint.EventBytes() }

// SetMaxSize limits the size of the state; zero removes the limit. A command then fails with Full
// if it leaves the state larger than the limit, and larger than before. The failure has the name of
// the machine, of at most 255 bytes. Conversions that have stopped are tried again. The oldest
// events are dropped beyond a quarter of the limit, or beyond about 1 MiB if that is more.
//
// The limit is part of the state: all replicas must call SetMaxSize between the same two entries.
func (m *Machine) SetMaxSize(machine string, bytes int64) {
	m.state.SetLimit(current.NewSizeLimit(machine, bytes))
	m.builder.ResumeConversions()
	m.notify()
}

// SetBound makes the commands of the following entries fail with a refusal if they grow the machine
// beyond so many bytes of Size and EventBytes together. A nil refusal ends that. If bytes is
// negative, they also fail unless they free as much as their result takes.
//
// Nodes call it for a session.Bound: all replicas must do so before and after the same entry.
func (m *Machine) SetBound(bytes int64, refusal *core.Failure) {
	m.state.SetBound(bytes, refusal)
}

// IsStore reports whether a command only sets one short item; see session.Contract.Storer.
func (m *Machine) IsStore(command []byte) bool { return m.state.IsStore(command) }

// TakePeak returns the most bytes that the entries have needed since the last call: the highest sum
// of Size and EventBytes, plus the largest allocation of a call if that exceeds 16 MiB. It may be
// called from any goroutine.
func (m *Machine) TakePeak() int64 { return m.state.TakePeak() }

// TakeRefusedGrowth returns the largest growth, in bytes, that a bound has refused since the last
// call, or zero. It may be called from any goroutine.
func (m *Machine) TakeRefusedGrowth() int64 { return m.state.TakeRefusedGrowth() }

// RoomFor tells a leader how to admit a command. It may be called from any goroutine.
//
//   - isBoundable: it runs functions of the script, to which SetBound applies.
//   - isDeferred: these are of timers or answers, which wait for room if they are refused.
//   - least: it is in vain unless the machine may grow by so many bytes.
func (m *Machine) RoomFor(command []byte) (least int64, isBoundable, isDeferred bool) {
	return m.state.RoomFor(command)
}

// SetMemoryBound makes the calls of the following entries fail with core.CodeMemoryFull if they
// need more memory than there is. It counts only together with SetBound; a zero peak ends it.
//
//	exempt  limits Size and EventBytes, also against growth within state.exempt
//	peak    limits these together with what a call allocates and returns
//	result  limits the length of a result
func (m *Machine) SetMemoryBound(exempt, peak, result int64) {
	m.state.SetMemoryBound(exempt, peak, result)
}

// AwaitsRoom reports whether timers or answers wait for room, and one may fit the size limit. A
// change calls the function of OnTimer. It may be called from any goroutine.
func (m *Machine) AwaitsRoom() bool { return m.state.AwaitsRoom() }

// StoppedConversions returns the maps whose next row cannot be converted. It may be called
// from any goroutine.
func (m *Machine) StoppedConversions() []string {
	return m.builder.StoppedConversions()
}

// WaitingConversions returns those of StoppedConversions that lack memory. To try them again is in
// vain unless the machine may grow by least bytes. It may be called from any goroutine.
func (m *Machine) WaitingConversions() (maps []string, least int64) {
	return m.builder.WaitingConversions()
}

// GrowingConversion returns the map that Fire converts next, and the bytes that its last step has
// added. These are zero if Fire also has rows to free. It may be called from any
// goroutine.
func (m *Machine) GrowingConversion() (name string, growth int64) {
	return m.builder.GrowingConversion()
}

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

// Reclaim is for a node that is short of memory. It frees some of the old versions of rows that no
// snapshot or view needs any more, and lets Compact close smaller gaps than usual. It is called
// between two calls of Apply.
func (m *Machine) Reclaim() { m.footprint.Reclaim() }

// NeedsCompaction reports whether Compact has work. It may be called from any goroutine.
func (m *Machine) NeedsCompaction() bool { return m.footprint.NeedsCompaction() }

// Compact takes one short step to free the memory of deleted rows and old versions, and to close
// the gaps that they leave. It changes no result, and views keep what they show. It reports whether
// the next step can follow at once; otherwise it is done, or waits for a snapshot or a view to end.
// It is called between two calls of Apply.
func (m *Machine) Compact() (canContinue bool) { return m.footprint.Compact() }

// Discard frees the state, so that a Restore needs no memory for two. Views and snapshots stay
// valid. The machine must not be used until a Restore has succeeded.
func (m *Machine) Discard() { m.footprint.Discard() }

// Unfreed returns the number of deleted rows and past versions whose memory this replica has yet to
// free, or zero if they are few. Compact and Fire free some, unless a View needs them. Unfreed may
// be called from any goroutine.
func (m *Machine) Unfreed() int { return m.state.Unfreed() }

// WatchGrowth starts or ends the observation that ExpectedGrowth needs. It may be called from any
// goroutine.
func (m *Machine) WatchGrowth(on bool) { m.growth.Watch(on) }

// ExpectedGrowth returns 1 if a command is expected to grow the state, -1 if it may shrink it or is
// one by which the machine is administered, and otherwise 0. It may be called from any goroutine.
func (m *Machine) ExpectedGrowth(command []byte) int {
	if c := commandOf(calls.Name(command)); c != nil {
		return c.growth(&m.growth, command)
	}
	return m.growth.Expected(calls.Name(command), command)
}

// growthRule is ExpectedGrowth for a reserved command.
type growthRule func(g *current.Growth, command []byte) int

// neverGrows is the rule of commands that must pass on a disk that is nearly full.
func neverGrows(*current.Growth, []byte) int { return -1 }

// bySize is the rule of commands that are treated like a function which has not run yet.
func bySize(g *current.Growth, command []byte) int { return g.Expected(nil, command) }

// byFunctions is the rule of wrappers: a command that grows decides, and otherwise one that may
// shrink. A wrapper without a function only grows the log.
func byFunctions(g *current.Growth, command []byte) int {
	least, most, isEmpty := 0, -1, true
	for f := range calls.Functions(command, false) {
		isEmpty = false
		if !f.IsQuery {
			e := g.Expected(f.Name, f.Call)
			least, most = min(least, e), max(most, e)
		}
	}
	if isEmpty || most > 0 {
		return 1
	}
	return min(least, most)
}
