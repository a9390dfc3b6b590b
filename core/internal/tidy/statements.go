package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// frozen are the packages that must not change; see the comment of package scripting.
var frozen = []string{"scripting/internal/sandbox", "scripting/internal/language5"}

// checkStatements is rule 24. The statement before the condition of an if declares variables, or
// assigns to something that the condition reads. Any other effect is easily missed there.
func checkStatements(p *Package, report Report) {
	if slices.Contains(frozen, p.Path) {
		return
	}
	visit := func(n ast.Node) {
		if s, ok := n.(*ast.IfStmt); ok && s.Init != nil && !prepares(s.Init, s.Cond) {
			report(s.Pos(), "the statement before the condition belongs on a line of its own")
		}
	}
	p.inspect(false, visit)
	p.inspect(true, visit)
}

// prepares reports whether a statement is a declaration, or changes an operand of the condition.
func prepares(s ast.Stmt, condition ast.Expr) bool {
	var changed []ast.Expr
	switch s := s.(type) {
	case *ast.AssignStmt:
		if s.Tok == token.DEFINE {
			return true
		}
		changed = s.Lhs
	case *ast.IncDecStmt:
		changed = []ast.Expr{s.X}
	}
	for n := range ast.Preorder(condition) {
		operand, ok := n.(ast.Expr)
		if ok && slices.ContainsFunc(changed, func(e ast.Expr) bool {
			return types.ExprString(e) == types.ExprString(operand)
		}) {
			return true
		}
	}
	return false
}
