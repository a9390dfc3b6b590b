package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// This file has the rules about caught errors, some of which have changed with lua.Rules.Blame.
const caughtError = "caught-error"

// changedMeanings returns the lines of next that do something else than in the version of the
// language in which running runs, or than in the newest, in which they were probably tested.
func changedMeanings(running, next Subject, file string) []*bundle.ScriptError {
	if running.Rules == next.Rules && next.Rules.SiblingOptions {
		return nil
	}
	w := newChecker(next, file).follow()
	if w == nil {
		return nil
	}
	w.checkNewArguments(running.Rules)
	w.checkNotes(running.Rules, next.Rules)
	if !next.Rules.SiblingOptions {
		w.checkCounts()
	}
	if !running.Rules.Blame {
		w.checkCaught(&running.Rules)
	}
	w.report()
	return w.warnings
}

// handling is what a script does with the errors that one pcall or xpcall catches.
type handling struct {
	asText string          // the first place that needs a string, as file:line; empty: none
	fields map[string]bool // those that it reads
}

// checkCaught looks for errors of decoders that are used as the strings that they once were.
// earlier has the rules that the script has run with, or is nil if they are not known. A script
// that reads the fields of the error is then taken to expect a table.
func (w *flow) checkCaught(earlier *lua.Rules) {
	if !w.Rules.Blame {
		return
	}
	catches, handlings := w.handlings()
	for _, c := range catches {
		h, claim := handlings[c.expr], claim{c.in.tree, c.expr, caughtError}
		decoder := raiser(c.inner, map[*frame]bool{}, isDecoder)
		if decoder != "" && h.asText != "" && (earlier != nil || len(h.fields) == 0) {
			w.reject(claim, caughtError, "%s catches the error of %s, which is a table since version 9 "+
				"of the language, and %s uses it like the string that it was; test the first result, "+
				"and pass on tostring(err)", c.name(), decoder, h.asText)
		}
		if earlier == nil || !earlier.Additions8 {
			continue
		}
		if name := raiser(c.inner, map[*frame]bool{}, isRounding); name != "" && len(h.fields) > 0 {
			w.reject(claim, caughtError, "%s catches the error of %s; for an invalid number of places "+
				"it was a table, and is a string in the new version of the language; test its type",
				c.name(), name)
		}
		if name := raiser(c.inner, map[*frame]bool{}, isOfLibrary); name != "" && h.fields["message"] {
			w.reject(claim, caughtError, "%s catches the error of %s, whose message begins with the "+
				"file and the line in the new version of the language", c.name(), name)
		}
	}
}

func isDecoder(c *call) bool { return c.name() == "json.decode" || c.name() == "msgpack.unpack" }

func isOfLibrary(c *call) bool { return c.builtin != nil && c.builtin.IsOfLibrary }

func isRounding(c *call) bool {
	return strings.HasPrefix(c.name(), "decimal.") && c.name() != "decimal.cmp"
}

// raiser returns the name of a function that some calls may reach outside pcall, or an empty
// string.
func raiser(calls []*call, seen map[*frame]bool, is func(*call) bool) string {
	for _, c := range calls {
		if is(c) {
			return c.name()
		}
		if c.callee == nil || seen[c.callee] {
			continue
		}
		seen[c.callee] = true
		isProtected := func(c *call) bool { return c.isProtected }
		own := slices.DeleteFunc(slices.Clone(c.callee.calls), isProtected)
		if name := raiser(own, seen, is); name != "" {
			return name
		}
	}
	return ""
}

// handlings returns the calls whose errors the script uses, and how it uses them.
func (w *flow) handlings() (catches []*call, all map[*ast.FuncCallExpr]*handling) {
	all = map[*ast.FuncCallExpr]*handling{}
	for _, f := range w.frames {
		for _, node := range f.nodes {
			e, _ := node.(ast.Expr)
			for _, v := range w.valueOf(f, e) {
				if v.kind != caughtKind {
					continue
				}
				if !slices.Contains(catches, v.catch) {
					catches = append(catches, v.catch)
				}
				if all[v.catch.expr] == nil {
					all[v.catch.expr] = &handling{fields: map[string]bool{}}
				}
				w.noteUse(all[v.catch.expr], f, e)
			}
		}
	}
	return catches, all
}

func (w *flow) noteUse(h *handling, f *frame, e ast.Expr) {
	if get, ok := f.parent(e).(*ast.AttrGetExpr); ok && get.Object == e {
		if name := textOf(get.Key); name == "code" || name == "message" {
			h.fields[name] = true
			return
		}
	}
	if h.asText == "" && w.needsText(f, e) {
		h.asText = fmt.Sprintf("%s:%d", f.file, f.lineOf(e))
	}
}

// takesFailures has the built-in functions, besides those of string, for which it makes no
// difference that the error of a decoder is a table.
var takesFailures = []string{"assert", "error", "fail", "print", "select", "sha1", "tostring"}

// needsText reports whether it matters for the use of an expression that it is a table.
func (w *flow) needsText(f *frame, e ast.Expr) bool {
	switch p := f.parent(e).(type) {
	case *ast.TableExpr:
		return f.callOf(f.parent(p), "table.concat") == nil
	case *ast.UnaryLenOpExpr:
		return true
	case *ast.RelationalOpExpr:
		return is[*ast.StringExpr](p.Lhs) || is[*ast.StringExpr](p.Rhs)
	case *ast.ReturnStmt:
		return f.isEntry && p.Exprs[0] == e
	case *ast.AssignStmt:
		i := slices.Index(p.Rhs, e)
		return i >= 0 && i < len(p.Lhs) && is[*ast.AttrGetExpr](p.Lhs[i])
	case *ast.FuncCallExpr:
		return p.Receiver != e && slices.ContainsFunc(f.resolved[p], func(c *call) bool {
			return c.builtin != nil && c.inner == nil && !strings.HasPrefix(c.name(), "string.") &&
				!slices.Contains(takesFailures, c.name())
		})
	}
	return false
}

// maySeeError reports whether a use of a variable with some values is likely to get the error among
// them. In ok, v = pcall(f) that depends on how the script tests ok.
func (t *tree) maySeeError(use *ast.IdentExpr, v *variable, values facts) bool {
	if len(v.sources) > 1 {
		return false
	}
	if len(v.sources) == 0 || v.sources[0].before == nil || len(values.without(caughtKind)) == 0 {
		return true
	}
	ok := v.sources[0].before
	for node := any(use); t.parent(node) != nil; node = t.parent(node) {
		if condition, holds := t.guardOf(node); t.outcome(condition, ok) != 0 {
			return t.outcome(condition, ok) > 0 != holds
		}
	}
	reads := slices.DeleteFunc(slices.Clone(ok.uses), func(read *ast.IdentExpr) bool {
		switch p := t.parent(read).(type) {
		case *ast.AssignStmt:
			return slices.Contains(p.Lhs, ast.Expr(read))
		case *ast.ReturnStmt, *ast.TableExpr: // it is passed on together with the use
			return p == t.parent(use) && t.spans[read].lo < t.spans[use].lo
		}
		return false
	})
	return len(reads) == 0 ||
		slices.ContainsFunc(reads, func(read *ast.IdentExpr) bool { return t.leavesIf(read, use) })
}

// isReturnedAsError reports whether a use is the err of "return nil, err" or "return false, err".
func (t *tree) isReturnedAsError(use ast.Expr) bool {
	s, ok := t.parent(use).(*ast.ReturnStmt)
	return ok && s.Exprs[0] != use && (is[*ast.NilExpr](s.Exprs[0]) || is[*ast.FalseExpr](s.Exprs[0]))
}

// guardOf returns the condition that decides whether the parent of a node runs it, or nil, and
// whether that must hold.
func (t *tree) guardOf(node any) (condition ast.Expr, holds bool) {
	switch p := t.parent(node).(type) {
	case *ast.IfStmt:
		if s, ok := node.(ast.Stmt); ok && node != p.Condition {
			return p.Condition, slices.Contains(p.Then, s)
		}
	case *ast.LogicalOpExpr:
		if p.Rhs == node {
			return p.Lhs, p.Operator == "and"
		}
	}
	return nil, false
}

// outcome returns 1 if a condition tests that a variable is true, -1 if it tests that it is false,
// and otherwise 0.
func (t *tree) outcome(condition ast.Expr, ok *variable) int {
	switch e := condition.(type) {
	case *ast.IdentExpr:
		if t.named[e] == ok {
			return 1
		}
	case *ast.UnaryNotOpExpr:
		return -t.outcome(e.Expr, ok)
	case *ast.RelationalOpExpr:
		if is[*ast.TrueExpr](e.Rhs) == (e.Operator == "==") {
			return t.outcome(e.Lhs, ok)
		}
		return -t.outcome(e.Lhs, ok)
	case *ast.LogicalOpExpr:
		if n := t.outcome(e.Lhs, ok); n != 0 {
			return n
		}
		return t.outcome(e.Rhs, ok)
	}
	return 0
}

// leavesIf reports whether a read of ok is that of "if ok then … return end" before a use.
func (t *tree) leavesIf(read, use *ast.IdentExpr) bool {
	s, ok := t.parent(read).(*ast.IfStmt)
	return ok && len(s.Then) > 0 && len(s.Else) == 0 && is[*ast.ReturnStmt](s.Then[len(s.Then)-1]) &&
		t.spans[s].hi <= t.spans[use].lo
}
