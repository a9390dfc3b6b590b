package language

import (
	"math"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// now is ctx.now(): ctx.time() in a command, and the time of the node in a query.
func (s *interpreter) now(f *lua.Frame, _ []lua.Value) []lua.Value {
	return f.Give(lua.Number(float64(s.time(f, "now") / 1e6)))
}

// random is ctx.random(n) and ctx.random(least, most): math.random for commands and queries.
func (s *interpreter) random(f *lua.Frame, args []lua.Value) []lua.Value {
	s.time(f, "random")
	least, n := int64(1), s.randomBound(f, args, 0)
	if s.hasAddedArgument(f, "ctx.random", args, 1) {
		least, n = n, s.randomBound(f, args, 1)-n+1
	}
	if n < 1 {
		f.BadArgument(1, "interval is empty")
	}
	var seed *uint64
	if s.Entry == nil {
		seed = &s.Clock.Seed
	}
	return f.Give(lua.Number(float64(least + int64(f.Random(seed)%uint64(n)))))
}

// randomBound returns an argument of ctx.random.
func (s *interpreter) randomBound(f *lua.Frame, args []lua.Value, i int) int64 {
	if !s.Rules.ExactIntegers {
		return int64(f.IntArg(args, i))
	}
	x := f.NumberArg(args, i)
	if !(math.Abs(x) <= 1<<53) {
		f.BadArgument(i+1, "not within 2^53")
	}
	return int64(x)
}

// time returns the time of the call in Unix nanoseconds.
func (s *interpreter) time(f *lua.Frame, name string) int64 {
	if s.Entry != nil {
		return s.Entry.Time
	}
	if !s.IsQuery {
		f.Raisef("ctx.%s may be used in commands and queries only", name)
	}
	return s.Clock.Now()
}
