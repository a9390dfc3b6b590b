package tidy

import (
	"go/ast"
	"regexp"
)

// Patterns for the optional interfaces that core.As finds, and for the variables of such plugins.
var (
	abilityName = regexp.MustCompile(`^core\.((Room|Erasing|Checked|Owning)Store|Diagnoser|Digester)$`)
	pluginName  = regexp.MustCompile(`(?i)(store|transport)$`)
)

// checkAbilities is rule 6. A type assertion misses the abilities of a plugin that is wrapped.
// Tests and the lab know their plugins.
func checkAbilities(p *Package, report Report) {
	p.inspect(false, func(n ast.Node) {
		a, ok := n.(*ast.TypeAssertExpr)
		if !ok || within(p.Path, "cli/internal/lab") {
			return
		}
		_, isLiteral := a.Type.(*ast.InterfaceType)
		if abilityName.MatchString(name(a.Type)) || isLiteral && pluginName.MatchString(name(a.X)) {
			report(a.Pos(), "type assertion on %s; use core.As", name(a.X))
		}
	})
}
