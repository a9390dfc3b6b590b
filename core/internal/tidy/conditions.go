package tidy

import (
	"go/ast"
	"go/token"
)

// MixedConditions returns the positions of the expressions in a package and its tests that mix &&
// and ||. A reader must work out such a condition, where names for its parts would say what it
// means. The arguments of a call and the body of a function literal are expressions of their own.
func MixedConditions(p *Package) []token.Position {
	var found []token.Position
	isPart := make(map[ast.Expr]bool)
	for _, f := range p.Files {
		for n := range ast.Preorder(f.Syntax) {
			condition, ok := n.(*ast.BinaryExpr)
			if !ok || isPart[condition] {
				continue
			}
			operators := make(map[token.Token]bool)
			for _, part := range logicalParts(condition) {
				isPart[part], operators[part.Op] = true, true
			}
			if operators[token.LAND] && operators[token.LOR] {
				found = append(found, p.Fset.Position(condition.Pos()))
			}
		}
	}
	return found
}

// logicalParts returns the operations && and || that make up an expression, also those in
// parentheses, under a negation, or on either side of a comparison.
func logicalParts(e ast.Expr) []*ast.BinaryExpr {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return logicalParts(e.X)
	case *ast.BinaryExpr:
		parts := append(logicalParts(e.X), logicalParts(e.Y)...)
		if e.Op == token.LAND || e.Op == token.LOR {
			parts = append(parts, e)
		}
		return parts
	}
	return nil
}
