package language

import (
	"errors"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// compileFiles compiles the files of a source. Every error is a *bundle.ScriptError, or several
// joined.
func compileFiles(
	name string, text []byte, rules lua.Rules, profile *lua.Profile,
) (*lua.Program, error) {
	isModule := bundle.IsModule
	if rules.DottedModules {
		isModule = lua.IsModule
	}
	files, err := bundle.UnbundleWith(text, isModule)
	if err != nil {
		return nil, &bundle.ScriptError{File: name, Message: err.Error()}
	}
	all := make([]lua.File, len(files))
	for i, f := range files {
		all[i] = lua.File{Name: f.Module + ".lua", Module: f.Module, Text: f.Text, Profile: profile}
	}
	all[0].Name = name
	p, err := lua.Compile(all[0], all[1:]...)
	if err == nil && rules.StrictEscapes {
		for _, f := range all {
			err = errors.Join(err, lua.CheckEscapes(f))
		}
	}
	if err != nil {
		return nil, scriptErrors(err)
	}
	return p, nil
}

// assignments returns the assignments to frozen variables that refuse the script, and those that
// are left to the checker: a library may have functions that the script never calls.
func (s *interpreter) assignments() (refused, checked []*bundle.ScriptError) {
	for _, w := range lua.Assignments(s.vm.Result()) {
		if w.InModule && s.Rules.DottedModules {
			checked = append(checked, bundle.Warn("frozen-variable", w.File, w.Line, w.Error()))
		} else {
			refused = append(refused, &bundle.ScriptError{File: w.File, Line: w.Line, Message: w.Error()})
		}
	}
	return refused, checked
}
