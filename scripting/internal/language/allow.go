package language

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// user returns the user of the call, or nil.
func (s *interpreter) user() lua.Value {
	if s.User == "" {
		return lua.Value{}
	}
	return lua.String(s.User)
}

// isGuarded reports whether allow decides on the invoked function.
func (s *interpreter) isGuarded() bool {
	if s.kind == script.Query {
		return s.Rules.GuardedQueries && !s.isRoute
	}
	return s.kind == script.Command && !s.IsTimer && !s.isRoute
}

// checkAllowed calls allow(user, name, ...) with the decoded arguments. Its steps and memory count
// for the call.
func (s *interpreter) checkAllowed(name string) *core.Failure {
	n := len(s.args)
	all := append(append(s.args, s.user(), lua.String(name)), s.args...)
	s.args = all[:n]
	running := s.running
	s.running = s.allow // its rows must not depend on the function
	v, err := s.vm.Continue(s.allow, all[n:]...)
	s.running = running
	switch {
	case err != nil:
		return blamer{s}.uncaught(err).Failure
	case v.Truth():
		return nil
	}
	who := "user " + s.User
	if s.User == "" {
		who = "an anonymous client"
	}
	return script.Failed(core.CodeForbidden,
		"the script does not allow "+who+" this call of "+name).Failure
}
