package language

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// touch records that the current command has changed a row.
func (s *interpreter) touch(f *lua.Frame, number int, key []byte) {
	s.Wrote = true
	if w := s.within; w != nil && w.number == number {
		s.touch(f, w.owner, w.key)
		return
	}
	if at, ok := s.Companion(number, script.LastChanges); ok {
		f.Charge(script.TouchSteps(len(key)), s.WriteBytes(len(key)))
		s.Space.Set(at, key, value.AppendNumber(make([]byte, 0, 9), float64(s.Entry.Index)))
	}
}

// chargeChange and noteChange are the two halves of touch, for a row that no other owns.
func (s remover) chargeChange(f *lua.Frame, number int, key []byte) {
	if s.Collections[number].Changes {
		f.Charge(script.TouchSteps(len(key)), s.WriteBytes(len(key)))
	}
}

func (s remover) noteChange(number int, key []byte) {
	if at, ok := s.Companion(number, script.LastChanges); ok {
		s.Space.Set(at, key, value.AppendNumber(nil, float64(s.Entry.Index)))
	}
}

// changed is m:changed(key): the index of the last entry that wrote the row, 0 if that was before
// the map had {changes = true}, or nil without a row.
func (s *interpreter) changed(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	at, ok := s.Companion(number, script.LastChanges)
	if !ok {
		s.undeclared(f, number, "changed", "the changes of its rows are not noted", "changes")
	}
	key := s.soughtKey(f, number, args)
	if _, ok := s.View.Get(number, key); !ok {
		return f.Give(lua.Value{})
	}
	if index := s.storedInteger(f, at, key); !index.IsNil() {
		return f.Give(index)
	}
	return f.Give(lua.Number(0))
}

// storedInteger reads a companion of integers, at the price of stored.
func (s *interpreter) storedInteger(f *lua.Frame, number int, key []byte) lua.Value {
	n, ok := s.View.Integer(number, key)
	if !ok {
		return lua.Value{}
	}
	f.Charge(2, 16)
	return lua.Number(float64(n))
}

// undeclared raises an error for a method whose option the map does not have.
func (s *interpreter) undeclared(f *lua.Frame, number int, method, why, option string) {
	name := s.Collections[number].Name
	f.Raisef("%s: '%s' is a map for which %s; declare it as state.map(\"%s\", {%s = true})", method,
		name, why, name, option)
}

// usualScan is the default number of rows that m:scan returns.
const usualScan = 10

// scan is m:scan(cursor, n): it returns rows sorted by the hash of their keys, and the cursor for
// the next call, or 0 at the end. The hash of a row does not depend on others, so that a scan finds
// all rows that are there from its beginning to its end. Rows with the same hash are returned
// together, even if they are more than n.
func (s *interpreter) scan(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	if !s.Collections[number].Scan {
		s.undeclared(f, number, "scan", "no order by hash is kept", "scan")
	}
	cursor, whole := value.Integer(lua.Arg(args, 1).Float())
	if !lua.Arg(args, 1).IsNumber() || !whole || cursor < 0 {
		f.Raisef("scan: the cursor must be 0, or what the scan before returned behind the rows, not %s",
			shownValue(lua.Arg(args, 1)))
	}
	n := f.IntArg(args, 2, usualScan)
	if n < 1 {
		f.Raisef("scan: the number of rows must be an integer from 1 on, not %d", n)
	}
	rest := choice{order: state.Order{Number: number, By: state.ByHash}, prefix: s.row}
	all, next, last := f.NewTable(0, 0), 0.0, 0.0
	_, end := rest.begin(s.View)
	rest.at = s.border(f, rest, lua.Number(float64(cursor)), false)
	rest.n = end - rest.at
	rest.visit.From(s.key)
	s.each(f, rest, func(p state.Pair) bool {
		hash := state.HashOf(p.Key)
		if all.Len() >= n && hash != last {
			next = hash
			rest.visit.StopAfter(all.Len()+1, rest.at, end, false)
			return false
		}
		s.appendRow(f, all, number, p, true)
		last = hash
		return true
	})
	return f.Give(lua.FromTable(all), lua.Number(next))
}
