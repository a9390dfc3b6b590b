package language5

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// globals are the global names of a script besides the libraries of Lua.
var globals = []string{"ctx", "emit", "fail", "json", "msgpack", "state", "timer"}

// Program is a program of package sandbox.
type Program struct{ *sandbox.Program }

// Compile checks and compiles a script. Every error is a *bundle.ScriptError, or several joined.
// It may return a program with an error.
func Compile(name string, text []byte) (script.Program, error) {
	if err := sandbox.SelfTest(); err != nil {
		return nil, &bundle.ScriptError{File: name, Message: err.Error()}
	}
	p, err := sandbox.Compile(name, text, globals...)
	if p == nil {
		return nil, err
	}
	return Program{p}, err
}

// Reject implements script.Program.
func (p Program) Reject(message string) error { return p.Refuse("%s", message) }

// Load implements script.Program.
func (p Program) Load() (*script.Script, error) {
	s := newInterpreter()
	result, err := s.vm.Load(p.Program)
	if result == nil {
		return nil, err
	}
	err = bundle.Join(append(bundle.Problems(err), bundle.Problems(s.define(p.Program, result))...))
	if err == nil {
		s.findLookups()
		s.findStores()
	}
	return s.Script, err
}

// Blank returns an interpreter without a script.
func Blank() *script.Script { return newInterpreter().Script }
