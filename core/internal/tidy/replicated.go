package tidy

import (
	"go/ast"
	"slices"
)

// replicated are the parts of the Lua machine that decide replicated results.
var replicated = []string{
	inMachine + "deferred", inMachine + "upkeep", inMachine + "takeover", inMachine + "current",
	inMachine + "stored", inMachine + "requests",
}

// hostImports are the trees of the standard library whose results differ between replicas.
var hostImports = []string{"os", "runtime", "syscall", "net", "math/rand", "crypto/rand"}

// hostTime is what package time takes from the host. Formatting a time of the log is allowed.
var hostTime = []string{
	"time.Now", "time.Since", "time.Until", "time.Sleep", "time.After", "time.AfterFunc",
	"time.Tick", "time.NewTimer", "time.NewTicker", "time.Local", "time.LoadLocation",
}

// checkReplicated is rule 30 for the Lua machine.
func checkReplicated(p *Package, report Report) {
	if !withinAny(p.Path, replicated) {
		return
	}
	p.inspect(false, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.GoStmt:
			report(n.Pos(), "go statement")
		case *ast.ImportSpec:
			if imported := importPath(n); withinAny(imported, hostImports) {
				report(n.Pos(), "import of %s", imported)
			}
		case *ast.SelectorExpr:
			if slices.Contains(hostTime, name(n)) {
				report(n.Pos(), "use of %s", name(n))
			}
		}
	})
}
