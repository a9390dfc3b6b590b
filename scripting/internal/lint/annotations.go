package lint

import (
	"bytes"
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/core"
)

// checkAnnotations looks for commands and queries whose types are not checked although they seem to
// have some: their comment is not directly above the function that a client calls.
func (c *checker) checkAnnotations() {
	if !c.Description.ChecksTypes {
		return
	}
	isUntyped := map[string]bool{}
	for _, d := range c.Description.Functions {
		hasType := func(a core.Annotation) bool { return a.Type != "" }
		isUntyped[d.Name] = (d.IsVariadic || len(d.Parameters) > 0) &&
			!slices.ContainsFunc(d.Annotations, hasType)
	}
	for name, g := range c.Internal {
		isUntyped[name] = c.Rules.EnforcedTypes && (g.Variadic || g.Parameters > 0) && g.Types == nil
	}
	for _, t := range c.trees {
		for _, node := range t.nodes {
			for key, value := range definitions(node) {
				if !isUntyped[textOf(key)] || t.spans[node].within != nil {
					continue
				}
				isDirect := is[*ast.FunctionExpr](value) && len(bytes.TrimSpace(t.lineAbove(value))) > 0
				if wrapsAnnotated(t, value) || !isDirect && t.isAnnotated(value) {
					c.warn("ignored-annotation", t, value, "the types of %s are not checked; put its "+
						"annotations directly above the function that clients call, without a wrapper",
						textOf(key))
					c.doubtIf(!slices.Contains(entryTables, t.holderOf(node))) // it may only share the name
				}
			}
		}
	}
}

// definitions returns the values that a statement or a table constructor gives to named fields.
func definitions(node any) map[ast.Expr]ast.Expr {
	var target, value ast.Expr
	switch n := node.(type) {
	case *ast.FuncDefStmt:
		target, value = n.Name.Func, n.Func
	case *ast.AssignStmt:
		target, value = n.Lhs[0], n.Rhs[0]
	case *ast.TableExpr:
		all := map[ast.Expr]ast.Expr{}
		for _, f := range n.Fields {
			all[f.Key] = f.Value
		}
		return all
	}
	if get, ok := target.(*ast.AttrGetExpr); ok {
		return map[ast.Expr]ast.Expr{get.Key: value}
	}
	return nil
}

// entryTables has the fields of the returned table whose functions have enforced types.
var entryTables = []string{"commands", "queries", "internal"}

// holderOf returns the name of the table that has the definitions of a node, or an empty string.
func (t *tree) holderOf(node any) string {
	for key := range definitions(node) {
		if get, ok := t.parent(key).(*ast.AttrGetExpr); ok {
			if table, ok := get.Object.(*ast.IdentExpr); ok {
				return table.Value
			}
		}
	}
	for key, value := range definitions(t.parent(node)) {
		if value == node {
			return textOf(key)
		}
	}
	if local, ok := t.parent(node).(*ast.LocalAssignStmt); ok {
		if i := slices.IndexFunc(local.Exprs, func(e ast.Expr) bool { return e == node }); i >= 0 {
			return local.Names[min(i, len(local.Names)-1)]
		}
	}
	return ""
}

// wrapsAnnotated reports whether a value is a call with an annotated local function as an argument.
func wrapsAnnotated(t *tree, value ast.Expr) bool {
	call, ok := value.(*ast.FuncCallExpr)
	return ok && slices.ContainsFunc(call.Args, func(e ast.Expr) bool {
		f, ok := t.valueOf(e).(*ast.FunctionExpr)
		return ok && is[*ast.IdentExpr](e) && t.isAnnotated(f)
	})
}

func (t *tree) lineAbove(node ast.PositionHolder) []byte {
	if i := node.Line() - 2; i >= 0 && i < len(t.lines) {
		return t.lines[i]
	}
	return nil
}

// isAnnotated reports whether the comments and empty lines above a node have the type of a
// parameter.
func (t *tree) isAnnotated(node ast.Expr) bool {
	for i := min(node.Line()-1, len(t.lines)) - 1; i >= 0; i-- {
		line := bytes.TrimSpace(t.lines[i])
		if len(line) > 0 && !bytes.HasPrefix(line, []byte("--")) {
			break
		}
		if text, ok := bytes.CutPrefix(line, []byte("---")); ok &&
			bytes.HasPrefix(bytes.TrimSpace(text), []byte("@param ")) {
			return true
		}
	}
	return false
}
