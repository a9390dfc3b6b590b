package upkeep

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// When a push leaves the conversion of a map to the steps, a companion of it gets a cursor; see
// script.Conversion. Each @fire rewrites the next rows and moves the cursor, and the interpreter
// converts the rows from the cursor on whenever the script reads them. From version 8 of the
// language on, both leave the rows that the script itself has written; see script.Written.

// stepSteps bounds the steps of the interpreter in one step of a conversion, to some milliseconds.
// Each row has the limits of a command, so the last one may exceed it.
const stepSteps = 250_000

// conversions calls f for each conversion that has not ended, until it returns false.
func (b *Builder) conversions(f func(script.Companion, script.Conversion) bool) {
	if b.Writer.Convert == nil && b.Writer.Migrations == nil {
		return
	}
	for _, c := range b.Writer.Companions {
		if c.What != script.Converting {
			continue
		}
		if now, ok := b.Writer.ConversionIn(b.Live, c.At); ok && !f(c, now) {
			return
		}
	}
}

// StepConversion converts the next rows of a map and commits. It returns false if there are none.
func (b *Builder) StepConversion(e *core.Entry) bool {
	for c, now := range b.conversions {
		if takeover.IsStopped(b.Live, c.Of, now) {
			continue
		}
		b.executing.Set(e.Index, script.Converting, "")
		room := b.Room()
		now = b.convertRows(c.Of, now)
		if f := b.Exceeds(room); f != nil {
			b.Space.Rollback(0)
			first := b.page[0] // only rows have changed
			now.Next, now.Failure, now.Failed = first.Key, f.Error(), script.RowSum(first.Val)
		}
		takeover.ForgetMarks(b.Writer, b.Space, c.Of, now.Next)
		if now.Next == state.BehindRank {
			b.Space.Set(c.At, b.Writer.Single, nil)
		} else {
			b.Space.Set(c.At, b.Writer.Single, now.Encode())
		}
		b.observers.Observe(e, b.Writer, b.Space)
		b.Space.Commit()
		return true
	}
	return false
}

// ResumeConversions makes the conversions that have stopped try their next row again, and commits.
func (b *Builder) ResumeConversions() {
	for c, now := range b.conversions {
		if now.Failure != "" {
			b.Space.Set(c.At, b.Writer.Single, now.At(now.Next).Encode())
		}
	}
	b.Space.Commit()
}

// convertRows rewrites the rows of one step, and returns the state of the conversion after it. The
// memory bound is a share of the room, so the step keeps as many rows as fit it together, and stops
// the conversion only if none do.
func (b *Builder) convertRows(number int, was script.Conversion) script.Conversion {
	s, now := b.Writer, was.At("")
	s.Entry, s.Space, s.View = nil, nil, b.Live
	b.page, now.Next = takeover.RowsOfStep(b.page[:0], b.Live, number, was.Next)
	least, before := min(b.MemoryRoom(), 0), b.Size()
	var steps, byFirstRow int64
	var fitting, mark int // the number of rows that fit, and the end of their writes
	for i, p := range b.page {
		if b.MemoryRoom() >= least {
			fitting, mark = i, b.Space.Mark()
		}
		if steps >= stepSteps {
			now.Next = p.Key
			break
		}
		if s.IsCurrent(b.Live, number, p.Key) {
			continue
		}
		val, used, failure := convertToStore(s, number, p)
		if failure != nil {
			now.Next, now.Failure, now.Failed = p.Key, failure.Error(), script.RowSum(p.Val)
			break
		}
		steps += used
		if val != p.Val {
			b.Space.Set(number, script.Raw(p.Key), script.Raw(val))
		}
		if i == 0 {
			byFirstRow = b.Size() - before
		}
	}
	if b.MemoryRoom() >= least {
		b.conversionRoom.note(number, b.Size()-before)
		return now
	}
	b.Space.Rollback(mark)
	b.conversionRoom.note(number, b.Size()-before)
	next := b.page[fitting]
	now = was.At(next.Key)
	if fitting == 0 {
		now.Failure, now.Failed = reserved.StoredLackOfMemory, script.RowSum(next.Val)
		b.conversionRoom.note(number, byFirstRow)
	}
	return now
}

// convertToStore converts a row, and returns the steps of that. If that changes a row of a checked
// map, it also checks the type. A call that reads the row converts it without this check, so that
// the script can still correct it.
func convertToStore(
	s *script.Script, number int, p state.Pair,
) (val string, steps int64, _ *core.Failure) {
	val, failure := s.Current(s.View, number, p)
	c, steps := &s.Collections[number], s.Used().Steps
	if failure != nil || !c.IsChecked || val == p.Val {
		return val, steps, failure
	}
	checking, misfit := s.CheckConverted(number, p.Val, val)
	if misfit != nil {
		why := misfit.In("the row that convert." + c.Name + " returns")
		failure = script.Failed(script.Error, why).Failure
	}
	return val, steps + int64(checking), failure
}

// A conversion waits for room in two ways, and writes no entries meanwhile:
//
//   - A step that meets the memory bound stops the conversion, which is replicated state. Once the
//     row fits, the leader sets the size limit again, to the same value; see Machine.SetMaxSize.
//   - No bound of the disks applies to a step. So the timekeeper asks for none while the disks have
//     no room for the growth of the last one.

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

// StoppedConversions implements Machine.StoppedConversions, for any goroutine.
func (b *Builder) StoppedConversions() []string {
	return slices.Clone(b.conversionRoom.needs().stopped)
}

// WaitingConversions implements Machine.WaitingConversions, for any goroutine.
func (b *Builder) WaitingConversions() (maps []string, least int64) {
	n := b.conversionRoom.needs()
	return slices.Clone(n.waiting), n.least
}

// GrowingConversion implements Machine.GrowingConversion, for any goroutine.
func (b *Builder) GrowingConversion() (name string, growth int64) {
	n := b.conversionRoom.needs()
	return n.next, n.growth
}

// WatchConversions publishes the state of the conversions, and reports whether one continues.
// frees says that Fire also has rows to free, which must not wait.
func (b *Builder) WatchConversions(frees bool) (goOn bool) {
	var n conversionNeeds
	for c, now := range b.conversions {
		name, growth := b.Writer.Collections[c.Of].Name, max(b.conversionRoom.growth[c.Of], 0)
		if !takeover.IsStopped(b.Live, c.Of, now) {
			if n.next == "" {
				n.next, n.growth = name, growth
			}
			continue
		}
		n.stopped = append(n.stopped, name)
		if reserved.WaitsForMemory(now.Failure) {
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
