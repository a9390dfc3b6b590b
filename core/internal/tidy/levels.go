package tidy

import (
	"go/ast"
	"strings"
)

// languagesFile maps feature levels to versions of the language, so it needs their numbers.
const languagesFile = "scripting/language.go"

// checkLevels is rule 4 for feature levels. Tests may name any level.
func checkLevels(p *Package, report Report) {
	if p.Path == "core" {
		return
	}
	p.inspect(false, func(n ast.Node) {
		if isNumberedLevel(n) && p.Fset.Position(n.Pos()).Filename != languagesFile {
			report(n.Pos(), "numbered level; use a constant such as core.LevelDirectory")
		}
	})
}

// isNumberedLevel reports whether n is like core.FeatureLevel3, or like g.FeatureLevel < 3.
func isNumberedLevel(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		number, ok := strings.CutPrefix(name(n), "core.FeatureLevel")
		return ok && number != "" && strings.Trim(number, "0123456789") == ""
	case *ast.BinaryExpr:
		level := n.X
		if call, ok := level.(*ast.CallExpr); ok {
			level = call.Fun
		}
		number, ok := n.Y.(*ast.BasicLit)
		return ok && number.Value != "0" && strings.HasSuffix(name(level), ".FeatureLevel")
	}
	return false
}
