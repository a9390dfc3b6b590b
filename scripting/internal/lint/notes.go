package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// This file names right code that version 13 of the language gives another meaning.

// Notes returns the notes about a script whose main file has a name. Comments have not silenced any
// yet.
func Notes(s Subject, file string) []*bundle.ScriptError {
	w := newChecker(s, file).follow()
	if w == nil {
		return nil
	}
	w.checkNotes(nil)
	w.report()
	return w.warnings
}

// checkNotes applies the rules of this file. earlier has the rules that the script has run with, or
// is nil if they are not known.
func (w *flow) checkNotes(earlier *lua.Rules) {
	if w.Rules.FailingReturns && (earlier == nil || !earlier.FailingReturns) {
		w.checkReturns()
	}
	if w.Rules.GuardedQueries && (earlier == nil || !earlier.GuardedQueries) {
		w.checkAllow(earlier == nil)
	}
}

// checkAllow names the function allow of a script with queries. If mayBeNew is set, one that has
// the name of a query is taken to expect them.
func (w *flow) checkAllow(mayBeNew bool) {
	if !w.HasAllow || len(w.Queries) == 0 {
		return
	}
	allow, ok := w.closureOf(fact{value: w.vm.Result().Table().Field("allow")})
	isQuery := func(node any) bool {
		_, ok := w.Queries[textOf(node)]
		return ok
	}
	if ok && !(mayBeNew && slices.ContainsFunc(allow.below(allow.expr), isQuery)) {
		w.warn("guarded-query", allow.tree, allow.expr, "since version 13 of the language, allow is "+
			"also asked for each query, such as %s; it must return true for those that a user may run",
			sortedKeys(w.Queries)[0])
	}
}

// checkReturns names the statements by which a function that may write returns a failure.
func (w *flow) checkReturns() {
	commands := slices.Concat(sortedKeys(w.Commands), sortedKeys(w.Internal))
	for _, f := range slices.Concat(w.framesOf(script.Command, commands), w.routeFrames(false)) {
		for _, node := range f.nodes {
			if s, ok := node.(*ast.ReturnStmt); ok && w.mayFail(f, s, map[*frame]bool{}) {
				w.reject(claim{f.tree, s, "fails"}, "failing-return", "since version 13 of the language, "+
					"nil or false with a message fails the command, and undoes its writes; if it is to "+
					"succeed, return one value")
			}
		}
	}
}

// mayFail reports whether a statement may return nil or false, and then a message.
func (w *flow) mayFail(f *frame, s *ast.ReturnStmt, seen map[*frame]bool) bool {
	if len(s.Exprs) == 0 {
		return false
	}
	if e, ok := s.Exprs[0].(*ast.FuncCallExpr); ok && len(s.Exprs) == 1 && isMulti(e) {
		return slices.ContainsFunc(w.callsOf(f, e), func(c *call) bool { return w.mayPassOn(c, seen) })
	}
	if len(s.Exprs) == 1 {
		return false
	}
	second := w.valueOf(f, s.Exprs[1])
	if is[*ast.TableExpr](s.Exprs[1]) {
		second = w.valueOf(f, fieldOf(s.Exprs[1], "message"))
	}
	switch s.Exprs[0].(type) {
	case *ast.NilExpr, *ast.FalseExpr:
		return len(second) > 0
	case ast.ConstExpr, *ast.TableExpr, *ast.ArithmeticOpExpr, *ast.StringConcatOpExpr:
		return false
	}
	return second.has(textKind) || second.has(caughtKind)
}

// mayPassOn is mayFail for all results of a call.
func (w *flow) mayPassOn(c *call, seen map[*frame]bool) bool {
	if c.callee == nil || seen[c.callee] {
		return c.name() == "pcall" || c.name() == "xpcall" ||
			slices.ContainsFunc(c.inner, func(c *call) bool { return w.mayPassOn(c, seen) })
	}
	seen[c.callee] = true
	return slices.ContainsFunc(c.callee.nodes, func(node any) bool {
		s, ok := node.(*ast.ReturnStmt)
		return ok && w.mayFail(c.callee, s, seen)
	})
}

// framesOf returns the frames of some functions of the script.
func (w *flow) framesOf(kind script.Kind, names []string) (all []*frame) {
	for _, name := range names {
		if c, ok := w.closureOf(fact{value: w.vm.Function(kind, name)}); ok {
			all = append(all, w.byOwner[c]...)
		}
	}
	return all
}

// routeFrames returns the frames of the routes that are queries, or else of the others.
func (w *flow) routeFrames(isQuery bool) []*frame {
	isOther := func(pattern string) bool { return w.Routes.ByPattern[pattern].IsQuery() != isQuery }
	return w.framesOf(script.Route, slices.DeleteFunc(sortedKeys(w.Routes.ByPattern), isOther))
}
