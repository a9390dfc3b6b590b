package replay

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// What only the candidate declares keeps the candidate's writes: a whole collection, or a companion
// of a shared one. These writes are repeated after the real call, by the names that the script uses
// for rows, since the two calls may give the same id to different owners.

// ownRow is a row as the call of the candidate has left it.
type ownRow struct {
	journal.Row
	number int
	val    string    // empty: it is deleted
	notes  []ownNote // in the companions that only the candidate has
}

// ownNote is what a companion says about a row.
type ownNote struct {
	script.Companion
	val string
}

// keep notes the rows that a call of the candidate has written, before they are rolled back.
func (m *mirror) keep(changes []journal.Change) {
	for _, c := range changes {
		number := m.s.Number(c.Collection)
		m.keepRow(number, c.Row)
		if of := m.s.Collections[number].Of; of > 0 && m.s.Collections[of-1].Changes {
			m.keepRow(of-1, journal.Row{Key: c.Owner}) // it has a new revision
		}
	}
}

func (m *mirror) keepRow(number int, row journal.Row) {
	r := ownRow{Row: row, number: number}
	for _, c := range m.s.Companions {
		if c.Of == number && c.HasRowKeys() && c.What != script.RowIDs && !m.isShared[c.At] {
			r.notes = append(r.notes, ownNote{Companion: c})
		}
	}
	if m.isShared[number] && r.notes == nil {
		return
	}
	if key, ok := m.keyOf(&r, false); ok {
		get := func(at int) string {
			val, _ := m.to.Live().Get(at, key)
			return strings.Clone(val)
		}
		r.val = get(number)
		for i := range r.notes {
			r.notes[i].val = get(r.notes[i].At)
		}
	}
	m.own = append(m.own, r)
}

// keyOf returns the key of a row in the state. ok is false for an inner row whose owner has no id.
// With mayAddID, an owner that exists gets one.
func (m *mirror) keyOf(r *ownRow, mayAddID bool) (key []byte, ok bool) {
	if r.Owner == "" {
		return []byte(r.Key), true
	}
	live, of, owner := m.to.Live(), m.s.Collections[r.number].Of-1, script.Raw(r.Owner)
	ids, _ := m.s.Companion(of, script.RowIDs)
	id, ok := live.Get(ids, owner)
	if !ok && mayAddID {
		if _, ok = live.Get(of, owner); ok {
			id = string(m.newID())
			m.to.Set(ids, owner, script.Raw(id))
		}
	}
	return append(script.AppendRowOf(nil, id), r.Key...), ok
}

// deleteOwn repeats the deletions in the candidate's own collections.
func (m *mirror) deleteOwn() {
	for _, r := range m.own {
		if r.val != "" || m.isShared[r.number] {
			continue
		}
		if key, ok := m.keyOf(&r, false); ok {
			m.remove(r.number, key)
		}
	}
}

// writeOwn repeats the other writes, first those of owners.
func (m *mirror) writeOwn() {
	for _, isInner := range []bool{false, true} {
		for _, r := range m.own {
			if r.val != "" && isInner == (r.Owner != "") {
				m.writeRow(&r)
			}
		}
	}
}

func (m *mirror) writeRow(r *ownRow) {
	key, ok := m.keyOf(r, !m.isShared[r.number])
	if ok && !m.isShared[r.number] {
		m.to.Set(r.number, key, script.Raw(r.val))
	}
	_, exists := m.to.Live().Get(r.number, key)
	if !ok || !exists {
		return // the real call has left no such row, or no such owner
	}
	for _, n := range r.notes {
		m.to.Set(n.At, key, script.Raw(n.val))
	}
}

// expireOwn deletes the expired rows of the candidate's own collections.
func (m *mirror) expireOwn(e *core.Entry) {
	live, now := m.to.Live(), e.Time/1e6
	for _, c := range m.s.Companions {
		for c.What == script.ExpiryTimes && !m.isShared[c.Of] && live.Len(c.At) > 0 {
			if first, ok := live.Least(c.At); !ok || int64(first) > now {
				break
			}
			soonest := live.Slice(nil, state.Order{Number: c.At, By: state.ByValue}, 0, 1, false)
			if key := []byte(soonest[0].Key); !m.s.ExtendLease(m.to, e, c.Of, key) {
				m.remove(c.Of, key)
			}
		}
	}
}
