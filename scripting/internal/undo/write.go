package undo

import (
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Write writes rows that have passed Check, in order, as a command of s would. It yields the
// position of each row that cannot be written, with the reason. The caller then has to roll back
// all writes.
func Write(s *script.Script, rows []Row) iter.Seq2[int, *core.Failure] {
	return func(yield func(int, *core.Failure) bool) {
		for i := range rows {
			vacate(s, &rows[i])
		}
		for i, r := range rows {
			mark := s.Space.Mark()
			f := s.Restore(script.Restored{
				Number: s.Number(r.Collection), Owner: r.Owner, Key: r.Key, Value: r.Value,
				Expires: r.Expires,
			})
			if f == nil {
				continue
			}
			s.Space.Rollback(mark)
			if !yield(i, f) {
				return
			}
		}
	}
}

// vacate takes a row out of the indexes of its map until it is written, so that rows can exchange
// the fields of a unique index. The row gets a value without fields. A deletion would count as the
// end of an owner.
func vacate(s *script.Script, r *Row) {
	number := s.Number(r.Collection)
	c, key := &s.Collections[number], r.Key
	if len(c.Indexes) == 0 {
		return
	}
	if c.Of > 0 {
		ids, _ := s.Companion(c.Of-1, script.RowIDs)
		id, ok := s.View.Get(ids, script.Raw(r.Owner))
		if !ok {
			return
		}
		key = script.RowOf(id) + key
	}
	if _, ok := s.View.Get(number, script.Raw(key)); ok {
		s.Space.Set(number, script.Raw(key), value.AppendMap(nil, 0))
	}
}

// Show formats the name of a row for a message, such as orders[7] or lines[7]["tea"].
func Show(r journal.Row) string {
	text := r.Collection
	if r.Owner != "" {
		text += "[" + script.ShownKey(r.Owner) + "]"
	}
	if r.Owner == "" && r.Key == script.Text(state.StringKey(nil, "")) { // as in a state.value
		return text
	}
	return text + "[" + script.ShownKey(r.Key) + "]"
}
