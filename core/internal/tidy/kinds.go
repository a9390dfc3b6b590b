package tidy

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// maxKinds is the number of kinds of requests that one condition may name.
const maxKinds = 2

// kindName matches a core.RequestKind, and the wire.Op that stands for one.
var kindName = regexp.MustCompile(`^(core\.Request|wire\.Op)[A-Z]`)

// checkKinds is rule 25. A set of kinds that is spelled out is missed when a kind is added, so it
// belongs in the table of core/kinds.go. A switch with a case for each kind is no set.
func checkKinds(p *Package, report Report) {
	var reported token.Pos // the end of the last finding, whose parts are not reported again
	p.inspect(false, func(n ast.Node) {
		var list []ast.Expr
		switch n := n.(type) {
		case *ast.BinaryExpr:
			list = []ast.Expr{n}
		case *ast.CaseClause:
			list = n.List
		case *ast.CompositeLit:
			list = n.Elts
		}
		if kinds := p.kindsIn(list); len(kinds) > maxKinds && list[0].Pos() >= reported {
			reported = list[len(list)-1].End()
			report(n.Pos(), "%s are listed", strings.Join(kinds, ", "))
		}
	})
}

// kindsIn returns the distinct kinds that are operands of the expressions, sorted.
func (p *Package) kindsIn(list []ast.Expr) (kinds []string) {
	for _, e := range list {
		var operand string
		switch e := ast.Unparen(e).(type) {
		case *ast.BinaryExpr:
			kinds = append(kinds, p.kindsIn([]ast.Expr{e.X, e.Y})...)
		case *ast.UnaryExpr:
			kinds = append(kinds, p.kindsIn([]ast.Expr{e.X})...)
		case *ast.SelectorExpr:
			operand = name(e)
		case *ast.Ident:
			operand = p.code()[0].Syntax.Name.Name + "." + e.Name
		}
		if kindName.MatchString(operand) {
			kinds = append(kinds, operand)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
