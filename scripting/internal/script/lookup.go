package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of lookups. Within them, a query cannot exceed the limits of a script.
const (
	MaxLookup = 8 << 10 // bytes of the value
	roomBytes = 4 << 10 // of the blocks that small values share
)

// Lookup decodes a query that only looks up a key. It returns false, for the interpreter to answer,
// if the query does more, the key is not a short string, or the arguments do not match.
func (s *Script) Lookup(request []byte) (number int, key []byte, ok bool) {
	c, err := OpenCall(request)
	if err != nil || c.Arguments != 1 {
		return 0, nil, false
	}
	if number, ok = s.Lookups[string(c.Name)]; ok {
		key, ok = c.R.Text()
	}
	return number, key, ok && !c.R.More()
}

// HasIntegerKey reports whether the string that a lookup has missed spells an integer with a row.
// The interpreter answers such a query, because it warns of that.
func (s *Script) HasIntegerKey(v *state.View, request []byte) bool {
	number, key, _ := s.Lookup(request)
	n, ok := IntegerOf(Text(key))
	if ok {
		s.Buf = state.IntegerKey(s.Buf[:0], n)
		_, ok = v.Get(number, s.Buf)
	}
	return ok
}

// Found returns the result of a lookup that has found val. It returns false, for the interpreter to
// answer, if val is a table or long.
func (s *Script) Found(val string) (core.Result, bool) {
	if val == "" {
		return core.Result{Value: s.Nothing}, true
	}
	r := value.NewReader(Raw(val))
	if t, err := r.Next(); err != nil || t.Kind > value.String || len(val) > MaxLookup {
		return core.Result{}, false
	}
	return core.Result{Value: s.keep(val)}, true
}

// keep returns a copy of val. Small copies share blocks of memory.
func (s *Script) keep(val string) []byte {
	if len(val) > roomBytes/8 {
		return []byte(val)
	}
	if len(val) > cap(s.room)-len(s.room) {
		s.room = make([]byte, 0, roomBytes)
	}
	from := len(s.room)
	s.room = append(s.room, val...)
	return s.room[from:len(s.room):len(s.room)]
}
