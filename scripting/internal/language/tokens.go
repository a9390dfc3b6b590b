package language

import (
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// nextToken is v:next_token(): it stores and returns max(v + 1, the time of the entry in
// microseconds, rounded down to a millisecond). A counter alone would start again after a restore.
// Tokens stay ahead of the clock only while there are more than a million a second.
func (s *interpreter) nextToken(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	s.mayWrite(f)
	val, _ := s.View.Get(number, s.Single)
	was := s.stored(f, number, val)
	last, isWhole := value.Integer(was.Float())
	if isToken := was.IsNumber() && isWhole && last < 1<<53-1; !isToken && !was.IsNil() {
		f.Raisef("next_token: '%s' holds %s, want an integer below 2^53", s.Collections[number].Name,
			shownValue(was))
	}
	token := lua.Number(float64(max(last+1, s.time(f, "time")/1e6*1000)))
	s.write(f, number, s.Single, s.encodedRow(f, number, token))
	return f.Give(token)
}
