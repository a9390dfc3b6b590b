package effects

import (
	"bytes"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// Position is a point within a command, for tools that show it or run it twice.
type Position struct {
	mark, timerWrites, events int
	ids, timers               uint32
}

// Made is what a command has done since a Position. It shares no memory with the Store.
type Made struct {
	Events    []Event
	Timers    []Timer // that it has set, and not cancelled
	Cancelled []Timer // that earlier commands have set
}

// Position returns the current position.
func (s *Store) Position() Position {
	return Position{s.Mark(), s.space.Mark(), len(s.made), s.ids, s.timers}
}

// Rewind undoes the changes since a position. Unlike Rollback, it also gives out the same ids
// again.
func (s *Store) Rewind(p Position) {
	s.Rollback(p.mark)
	s.ids, s.timers = p.ids, p.timers
}

// HasSetTimer reports whether a timer was set since a position, also if that was rolled back.
func (s *Store) HasSetTimer(p Position) bool { return s.timers != p.timers }

// Since returns the effects since a position of the current command.
func (s *Store) Since(p Position) (m Made) {
	for i := p.events; i < len(s.made); i++ {
		from := 0
		if i > 0 {
			from = s.made[i-1].size
		}
		key := appendEventKey(nil, s.index, uint32(s.events+i))
		val := s.pending[from:s.made[i].size]
		m.Events = append(m.Events, eventOf(state.Pair{Key: string(key), Val: string(val)}))
	}
	s.space.Writes(p.timerWrites, func(w state.Write) {
		row := state.Pair{Key: w.Key, Val: w.Before}
		switch at := slices.Index(holdingNames, w.Collection); {
		case at == heldAt && w.Before != "":
			t := heldOf(row)
			m.Cancelled = append(m.Cancelled, Timer{ID: t.ID, Call: bytes.Clone(t.Call)})
		case at != timersAt:
		case w.Before == "":
			if row.Val, _ = s.live.Get(timersAt, raw(w.Key)); row.Val != "" {
				m.Timers = append(m.Timers, pendingOf(row))
			}
		case timerOf(w.Key).Index != s.index || timerOf(w.Key).Number < p.timers:
			m.Cancelled = append(m.Cancelled, pendingOf(row))
		}
	})
	return m
}
