package tidy

import (
	"go/ast"
	"path"
	"slices"
)

// searches are the functions of package strings by which code would decide on a text.
var searches = []string{
	"strings.Contains", "strings.HasPrefix", "strings.HasSuffix", "strings.Index",
	"strings.Cut", "strings.CutPrefix", "strings.CutSuffix",
}

// readsMessages are the trees that may search any message: those that test the wording, and the
// commands on scripts.
var readsMessages = []string{"cli/internal/lab", "cli/internal/cmd/script"}

// checkWording is rule 16. It finds a search in err.Error() or in a field Message. The files
// texts.go match the texts that have no code.
func checkWording(p *Package, report Report) {
	if withinAny(p.Path, readsMessages) || withinAny(p.Path, frozen) {
		return
	}
	p.inspect(false, func(n ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if !ok || !slices.Contains(searches, name(call.Fun)) || !isMessage(call.Args[0]) {
			return
		}
		if path.Base(p.Fset.Position(call.Pos()).Filename) != "texts.go" {
			report(call.Pos(), "%s of a message; use a code or a typed error", name(call.Fun))
		}
	})
}

// isMessage reports whether an expression has the form x.Error() or x.Message.
func isMessage(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok {
		method, ok := call.Fun.(*ast.SelectorExpr)
		return ok && method.Sel.Name == "Error"
	}
	field, ok := e.(*ast.SelectorExpr)
	return ok && field.Sel.Name == "Message"
}
