package language

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// expire is m:expire(key, ms): it sets the time at which a row expires, as ctx.time() counts it.
// With nil, the row does not expire. It returns false if there is no such row.
func (s *interpreter) expire(f *lua.Frame, args []lua.Value) []lua.Value {
	number, _ := s.expiring(f, args, "expire")
	s.mayWrite(f)
	ms, whole := value.Integer(lua.Arg(args, 2).Float())
	if at := lua.Arg(args, 2); !at.IsNil() && (!at.IsNumber() || !whole) {
		f.Raisef("expire: the time must be an integer, in milliseconds, as ctx.time() + 1000 is, not %s",
			shownValue(at))
	}
	key := s.soughtKey(f, number, args)
	// To set the time, and to delete the row later.
	f.Charge(2*(rankLookupSteps+script.SetSteps(len(key), 9)), 2*s.WriteBytes(len(key)))
	if s.Collections[number].Leases {
		f.Charge(script.SetSteps(len(key), 19), s.WriteBytes(len(key)))
	}
	if _, ok := s.View.Get(number, key); !ok {
		return f.Give(lua.Bool(false))
	}
	switch {
	case lua.Arg(args, 2).IsNil():
		s.SetExpiry(s.Space, s.Entry, number, key, 0)
		s.touch(f, number, key)
	case ms <= s.Entry.Time/1e6:
		s.write(f, number, key, nil)
	default:
		s.SetExpiry(s.Space, s.Entry, number, key, ms)
		s.touch(f, number, key)
	}
	return f.Give(lua.Bool(true))
}

// expires is m:expires(key): it returns the time at which a row expires, or nil.
func (s *interpreter) expires(f *lua.Frame, args []lua.Value) []lua.Value {
	number, times := s.expiring(f, args, "expires")
	return f.Give(s.storedInteger(f, times, s.soughtKey(f, number, args)))
}

// countExpiring is m:expiring(lo, hi): it returns the number of rows in a range that have a time.
func (s *interpreter) countExpiring(f *lua.Frame, args []lua.Value) []lua.Value {
	number, times := s.expiring(f, args, "expiring")
	lo, hi := s.span(f, number, args, "expiring")
	f.Charge(seekSteps, 0)
	if lo == "" && hi == "" {
		return f.Give(lua.Number(float64(s.View.Len(times))))
	}
	n := 0
	for more := true; more; {
		s.page = s.View.Page(s.page[:0], number, lo, hi, script.PageSize)
		for _, p := range s.page {
			f.Charge(script.KeySteps(len(p.Key)), 0)
			if _, ok := s.View.Integer(times, script.Raw(p.Key)); ok {
				n++
			}
		}
		if more = len(s.page) == script.PageSize; more {
			lo = s.page[script.PageSize-1].Key + "\x00"
		}
	}
	return f.Give(lua.Number(float64(n)))
}

// expiring returns the numbers of the map that a method was called on and of the companion with its
// times.
func (s *interpreter) expiring(f *lua.Frame, args []lua.Value, method string) (number, times int) {
	number = s.self(f, args)
	times, ok := s.Companion(number, script.ExpiryTimes)
	if !ok {
		s.undeclared(f, number, method, "rows do not expire", "expires")
	}
	return number, times
}
