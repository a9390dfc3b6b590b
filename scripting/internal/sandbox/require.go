package sandbox

import (
	"maps"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// judgeRequire notes what is required where. All names must be seen without running the script.
func (p *Program) judgeRequire(node ast.PositionHolder) error {
	switch n := node.(type) {
	case *ast.FuncCallExpr:
		callee, ok := n.Func.(*ast.IdentExpr)
		if !ok || callee.Value != "require" {
			return nil
		}
		name, ok := (*ast.StringExpr)(nil), false
		if len(n.Args) == 1 {
			name, ok = n.Args[0].(*ast.StringExpr)
		}
		if !ok || !bundle.IsModule(name.Value) {
			return p.refuse(callee.Line(), "require takes one name in quotes: small letters, digits and _, "+
				"and / between folders, at most %d", bundle.MaxModuleName)
		}
		if p.requires == nil {
			p.requires, p.callees = map[string]int{}, map[*ast.IdentExpr]bool{}
		}
		if at, known := p.requires[name.Value]; !known || callee.Line() < at {
			p.requires[name.Value] = callee.Line()
		}
		p.callees[callee] = true
	case *ast.IdentExpr:
		if n.Value == "require" && !p.callees[n] {
			return p.refuse(n.Line(), "require can only be called, as in local x = require \"x\"")
		}
	}
	return nil
}

// checkModules refuses modules that are not there, and those that require each other in a circle.
func (p *Program) checkModules() (problems []*bundle.ScriptError) {
	done := map[*Program]bool{}
	var visit func(u *Program, chain []string)
	visit = func(u *Program, chain []string) {
		for _, name := range slices.Sorted(maps.Keys(u.requires)) {
			m, at := p.modules[name], u.requires[name]
			switch from := slices.Index(chain, name); {
			case m == nil:
				problems = append(problems, u.refuse(at,
					"there is no module '%s'; it would be the file %s.lua beside the script", name, name))
			case from >= 0:
				problems = append(problems, u.refuse(at, "modules require each other in a circle: %s",
					strings.Join(append(slices.Clone(chain[from:]), name), " -> ")))
			case !done[m]:
				visit(m, append(slices.Clone(chain), name))
			}
		}
		done[u] = true
	}
	visit(p, nil)
	if slices.ContainsFunc(p.units(), func(u *Program) bool { return u.proto == nil }) {
		return problems // what does not parse may require anything
	}
	for _, name := range slices.Sorted(maps.Keys(p.modules)) {
		if !done[p.modules[name]] {
			problems = append(problems, p.refuse(0, "nothing requires the module '%s' of the bundle", name))
		}
	}
	return problems
}

// require is the global function: the value of a module, which runs when it is first required.
func require(v *VM) int {
	name := v.text(1)
	if !v.loading {
		v.L.RaiseError("require may be used only while the script loads; keep what it returns in a local")
	}
	value, begun := v.required[name]
	if !begun {
		m := v.program.modules[name]
		if m == nil {
			v.L.RaiseError("there is no module '%s'", name)
		}
		v.required[name] = nil
		v.L.Push(v.L.NewFunctionFromProto(m.proto))
		v.L.Call(0, 1)
		if value = v.L.Get(-1); value == lua.LNil {
			value = lua.LTrue
		}
		v.required[name] = value
	}
	if value == nil {
		v.L.RaiseError("the module '%s' has not been loaded to its end", name)
	}
	return v.give(value)
}
