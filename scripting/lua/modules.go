package lua

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// MaxModuleName is the limit of the bytes of a module's name.
const MaxModuleName = 64

// The characters of the name of a module, without and with Rules.DottedModules.
const (
	moduleLetters = "abcdefghijklmnopqrstuvwxyz0123456789_/"
	dottedLetters = moduleLetters + "ABCDEFGHIJKLMNOPQRSTUVWXYZ-"
)

// Requires returns the names in quotes that a file passes to require, also through pcall. It reads
// up to the first invalid token.
func Requires(text []byte) []string {
	var file source
	_, _, _ = scan(&file, withoutShebang(text)) // Compile reports it
	return file.requires
}

// ModulesOf returns the modules that a name of require may stand for with Rules.DottedModules:
// "a/b" and else "a/b/init" for "a.b". It returns nil if no module can have the name.
func ModulesOf(name string) []string {
	path := strings.ReplaceAll(name, ".", "/")
	switch {
	case IsModule(path + "/init"):
		return []string{path, path + "/init"}
	case IsModule(path):
		return []string{path}
	}
	return nil
}

// IsModule reports whether File.Module may be a path with Rules.DottedModules.
func IsModule(path string) bool {
	return len(path) <= MaxModuleName && strings.Trim(path, dottedLetters) == "" &&
		!slices.Contains(strings.Split(path, "/"), "")
}

// requires reports whether a file of the program has a name among its Requires.
func (p *Program) requires(name string) bool {
	return slices.ContainsFunc(p.files, func(f *source) bool {
		return slices.Contains(f.requires, name)
	})
}

// lastTokens are the tokens that scan has read last, the newest at the end.
type lastTokens [5]ast.Token

// add appends a token. It returns the name of a module if the token ends require "name",
// require("name") or (require, "name").
func (l *lastTokens) add(tok ast.Token) (name string, ok bool) {
	copy(l[:], l[1:])
	l[4] = tok
	isRequire := func(i int) bool {
		return l[i].Type == parse.TIdent && l[i].Str == "require" &&
			l[i-1].Type != '.' && l[i-1].Type != ':'
	}
	if tok.Type == parse.TString {
		return tok.Str, isRequire(3)
	}
	return l[3].Str, tok.Type == ')' && l[3].Type == parse.TString && isRequire(1) &&
		(l[2].Type == '(' || l[2].Type == ',' && l[0].Type == '(')
}

// require runs a module when it is required for the first time, and returns its result.
func require(f *Frame, args []Value) []Value {
	name := f.TextArg(args, 0)
	vm, path := f.vm, name
	if _, ok := vm.required[name]; !ok && vm.rules.DottedModules {
		if path = f.findModule(name); path == "" {
			return f.Give(vm.libraries[name])
		}
	}
	if v, ok := vm.required[path]; ok {
		if v.IsNil() {
			f.Raisef("module '%s' requires itself", name)
		}
		return f.Give(v)
	}
	p := vm.program.modules[path]
	if p == nil && vm.rules.Additions && strings.Trim(name, moduleLetters) != "" {
		f.Raisef("'%s' cannot be the name of a module: it has small letters, digits and _, and / "+
			"after a folder; rename the file, and leave out .lua", shorten(name))
	}
	if p == nil {
		f.Raisef("there is no module '%s'; it would be the file %s.lua beside the script", name, name)
	}
	if !vm.loading {
		f.Raisef("require '%s' while the script loads, at the top of the file", name)
	}
	vm.required[path] = Value{}
	defer func() {
		if vm.required[path].IsNil() { // it failed, and may be required again
			delete(vm.required, path)
		}
	}()
	v := Bool(true)
	if out := f.Call(fromClosure(&closure{proto: p}), String(name)); len(out) > 0 && !out[0].IsNil() {
		v = out[0]
	}
	vm.required[path] = v
	return f.Give(v)
}

// findSteps is the price of findModule.
const findSteps = 50

// findModule returns the module that a name stands for, or an empty string for a library of this
// package. For any other name it raises the reason.
func (f *Frame) findModule(name string) string {
	f.Charge(findSteps+len(name)/stepBytes, 0)
	p, paths := f.vm.program, ModulesOf(name)
	for _, path := range paths {
		if p.modules[path] != nil {
			return path
		}
	}
	switch {
	case libraries[name] != nil && p.requires(name): // so MayUse knows of it
	case paths == nil:
		f.Raisef("'%s' cannot be the name of a module: it has up to %d letters, digits, _ and -, and . "+
			"or / after a folder within that of the script", shorten(name), MaxModuleName)
	case strings.HasSuffix(name, ".lua"):
		f.Raisef("require '%s' without .lua", strings.TrimSuffix(name, ".lua"))
	case !p.requires(name):
		f.Raisef("module '%s' was not read with the script, because no require has its name in "+
			"quotes; add require '%[1]s' at the top of the file", name)
	default:
		f.Raisef("there is no module '%s'; it would be the file %s.lua beside the script", name, paths[0])
	}
	return ""
}
