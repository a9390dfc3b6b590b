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

// checkAllowed calls allow(user, command, ...) with the decoded arguments. Its steps and memory
// count for the command.
func (s *interpreter) checkAllowed(command string) *core.Failure {
	n := len(s.args)
	all := append(append(s.args, s.user(), lua.String(command)), s.args...)
	s.args = all[:n]
	running := s.running
	s.running = s.allow // its rows must not depend on the command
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
		"the script does not allow "+who+" this call of "+command).Failure
}
