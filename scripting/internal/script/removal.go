package script

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// MinCut is the number of rows from which RemoveRows deletes a range. With lua.Rules.Room it
// decides prices, so it must never change.
const MinCut = 64

// undoSteps is the price of putting back a row whose deletion was free.
const undoSteps = 50

// Remover deletes ranges of rows for a script.
type Remover struct{ *Script }

// MayCut reports whether RemoveRows may delete so many rows. A loop whose writes were rolled back
// reads the present trees, so it needs a version of each deleted row.
func (s Remover) MayCut(rows int) bool {
	return rows >= MinCut && !slices.ContainsFunc(s.loops, func(l *Loop) bool { return l.IsUndone })
}

// RemoveRows is RemoveRow for a range, by state.Cutter.Cut.
func (s Remover) RemoveRows(r state.Range) {
	s.Removals++
	s.Wrote = true
	isAll := s.Rules.Room && r.Hi-r.Lo == s.View.Len(r.Number)
	for _, c := range s.Companions {
		switch {
		case c.Of != r.Number || !c.HasRowKeys() || c.isColumn() || s.View.Len(c.At) == 0:
		case isAll:
			s.Space.Cuts.Clear(c.At)
		default:
			s.removeFromCompanion(c, r)
		}
	}
	for i := range s.Collections {
		if isAll && s.Collections[i].Of == r.Number+1 { // without a row in DeletedRows for each owner
			s.Space.Cuts.Clear(i)
		}
	}
	s.Space.Cuts.Cut(r)
}

// removeFromCompanion deletes the keys of a range from a companion that is not a column.
func (s Remover) removeFromCompanion(c Companion, r state.Range) {
	var page []state.Pair
	var gone []byte
	isGone := value.AppendBool(nil, true)
	for at := r.Lo; at < r.Hi; at += len(page) {
		page = s.View.Slice(page[:0], r.Order, at, min(r.Hi-at, PageSize), false)
		for _, p := range page {
			id, ok := s.View.Get(c.At, Raw(p.Key))
			if ok && c.What == RowIDs {
				gone = AppendRowOf(state.StringKey(gone[:0], ""), id)
				s.Space.Set(c.At+1, gone, isGone)
			}
			if ok && r.By != "" {
				s.Space.Set(c.At, Raw(p.Key), nil)
			}
		}
	}
	if r.By != "" {
		return
	}
	keys := state.Range{Order: state.Order{Number: c.At}}
	keys.Lo, _ = s.View.Place(keys.Order, s.View.Slice(nil, r.Order, r.Lo, 1, false)[0].Key)
	keys.Hi, _ = s.View.Place(keys.Order, page[len(page)-1].Key+"\x00")
	s.Space.Cuts.Cut(keys)
}

// ChargeUndo charges for the rows that a rollback of the Space to mark puts back, if their deletion
// was free. Otherwise a call could delete and restore them without end.
func (s Remover) ChargeUndo(mark int) {
	if rows := s.Space.Cuts.CutRows(mark); rows > 0 && s.Rules.Room {
		s.Take(rows*undoSteps, 0)
	}
}
