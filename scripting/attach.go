package scripting

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Values encodes and decodes the values of a lua.VM without a Machine, such as one that runs tests.
type Values = language.Values

// Attach defines the globals of a Machine that need neither state nor log, such as fail, json,
// sha1 and library, but not print. It is called before Load.
func Attach(vm *lua.VM) *Values { return language.Attach(vm, openRegistered) }

// CompileLua compiles a source and its modules for a VM without a Machine. Every error is a
// *ScriptError, or several joined.
func CompileLua(src Source) (*lua.Program, error) {
	p, err := language.Compile(src.Name, src.Text, lua.RulesOf(NewestLanguage))
	if err != nil {
		return nil, bundle.Explain(src.Name, src.Text, err)
	}
	return p.(language.Program).Program, nil
}
