package language

import "github.com/tidelock-raft/tidelock/scripting/internal/script"

// AvoidDirectPaths makes a loaded script take the general paths.
func AvoidDirectPaths(s *script.Script) {
	in := s.Interpreter.(*interpreter)
	in.isGeneral = true
	for _, o := range in.declared {
		o.Accessors = nil
	}
}

// Limit sets the limits of the next calls, which may be lower than a script can declare.
func Limit(s *script.Script, limits script.Usage) { s.Interpreter.(*interpreter).vm.Limit(limits) }
