package language

import "github.com/tidelock-raft/tidelock/scripting/lua"

// claims is ctx.claims(). Each call decodes a new table, at the price of json.decode.
func (s *interpreter) claims(f *lua.Frame, _ []lua.Value) []lua.Value {
	if s.Claims == "" {
		return f.Give(lua.Value{})
	}
	f.Charge(len(s.Claims)/4, 64)
	claims, err := s.readJSON(s.Claims, jsonOptions{}) // a claim that is null must not be true
	if err != nil {
		s.raise(f, "ctx.claims: ", err)
	}
	return f.Give(claims)
}
