package replay

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// side is a script with its state.
type side struct {
	s       *script.Script
	space   *state.Space
	effects *effects.Store
	journal *journal.Reader
}

// position is a point within a call.
type position struct {
	rows, misses int
	effects      effects.Position
}

// writes is what a call has done since a position. It shares no memory with the state.
type writes struct {
	rows []journal.Change
	effects.Made
	requests []script.OutsideCall
}

// outcome is how a call has ended. After a failure it has no writes.
type outcome struct {
	core.Result
	wait        *batch.Wait
	revised     []journal.Row // that have got a revision; see m:changed
	hasSetTimer bool          // also if that was undone
	writes
}

func (x side) position() position {
	return position{x.space.Mark(), len(x.space.Misses()), x.effects.Position()}
}

func (x side) since(p position) writes {
	w := writes{Made: x.effects.Since(p.effects)}
	w.rows = x.journal.Changes(x.space, p.rows, x.s.Owners)
	for i, c := range w.rows {
		w.rows[i] = c.Clone()
	}
	if len(x.s.Services) > 0 {
		w.requests = requestsSince(x.space, p.rows)
	}
	return w
}

// requestsSince returns the outside calls that were queued since a mark.
func requestsSince(space *state.Space, mark int) (all []script.OutsideCall) {
	pending := script.CallsKey(script.PendingCalls, "")
	space.Writes(mark, func(w state.Write) {
		if w.Collection == script.OutboxName && w.Before == "" && strings.HasPrefix(w.Key, pending) {
			val, _ := space.Live().Get(slices.Index(space.Names(), w.Collection), script.Raw(w.Key))
			all = append(all, script.DecodeOutsideCall(state.Pair{Key: w.Key, Val: val}))
		}
	})
	return all
}

// outcomeOf returns the outcome of the call that has begun at a position.
func (x side) outcomeOf(p position, r core.Result) outcome {
	o := outcome{Result: core.Result{Value: bytes.Clone(r.Value), Failure: r.Failure}, wait: x.s.Wait}
	o.hasSetTimer = x.effects.HasSetTimer(p.effects)
	if r.Failure == nil {
		o.writes, o.revised = x.since(p), x.revisedSince(p.rows)
	}
	return o
}

// revisedSince returns the rows that have got a revision since a mark, some of them repeatedly.
func (x side) revisedSince(mark int) (rows []journal.Row) {
	x.space.Writes(mark, func(w state.Write) {
		if collection, ok := strings.CutSuffix(w.Collection, script.LastChanges); ok {
			if _, exists := x.space.Live().Get(x.s.Number(collection), script.Raw(w.Key)); exists {
				rows = append(rows, journal.Row{Collection: collection, Key: strings.Clone(w.Key)})
			}
		}
	})
	return rows
}

func (w *writes) isEmpty() bool {
	return len(w.rows)+len(w.Events)+len(w.Timers)+len(w.Cancelled)+len(w.requests) == 0
}
