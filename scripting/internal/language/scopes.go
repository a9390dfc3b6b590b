package language

import (
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// declareScopes is state.scopes(n): callers may choose one of n scopes for each call. It returns
// the function scope.
func (s *interpreter) declareScopes(f *lua.Frame, args []lua.Value) []lua.Value {
	if !s.vm.Loading() {
		f.Raisef("state.scopes may be used only while the script loads, outside all functions")
	}
	n := f.IntArg(args, 0)
	if n < max(1, s.Scopes) || n > batch.MaxScopes {
		f.Raisef("state.scopes: got %d, want %d to %d", n, max(1, s.Scopes), batch.MaxScopes)
	}
	f.Charge(10, 64)
	s.Scopes = n
	scope := lua.FromNative(s.scope)
	s.declareFunction("scope", scope)
	return f.Give(scope)
}

// scope returns the scope of the current call. With an argument, it sets the scope first.
func (s *interpreter) scope(f *lua.Frame, args []lua.Value) []lua.Value {
	if s.converting || s.vm.Loading() {
		f.Raisef("only commands and queries have a scope")
	}
	if len(args) > 0 {
		n, ok := value.Integer(args[0].Float())
		if !args[0].IsNumber() || !ok || n < 0 || n >= int64(s.Scopes) {
			f.Raisef("a scope is an integer from 0 to %d, not %s", s.Scopes-1, shownValue(args[0]))
		}
		s.Scope = uint8(n)
	}
	return f.Give(lua.Number(float64(s.Scope)))
}
