package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// This file names right code that version 13 of the language gives another meaning.

const (
	notedLanguage = 13
	sinceNoted    = "since version 13 of the language, "
)

// Notes returns the notes about a script whose main file has a name. They are the same for any
// version in which it has loaded. Comments have not silenced any yet.
func Notes(s Subject, file string) []*bundle.ScriptError {
	w := newChecker(s, file).follow()
	if w == nil {
		return nil
	}
	w.checkNotes(lua.RulesOf(notedLanguage-1), lua.RulesOf(notedLanguage))
	w.report()
	return w.warnings
}

// checkNotes applies the rules of this file to a script that moves between versions.
func (w *flow) checkNotes(from, to lua.Rules) {
	if to.FailingReturns && !from.FailingReturns {
		w.checkReturns()
	}
	if to.GuardedQueries && !from.GuardedQueries {
		w.checkAllow()
	}
	if to.WrittenNils && !from.WrittenNils {
		w.checkUntypedBounds()
	}
	if to.RetriedDeliveries && !from.RetriedDeliveries {
		w.checkStatuses()
	}
}

// checkAllow names the function allow of a script with queries.
func (w *flow) checkAllow() {
	allow, ok := w.closureOf(fact{value: w.vm.Result().Table().Field("allow")})
	if ok && len(w.Queries) > 0 {
		w.warn("guarded-query", allow.tree, allow.expr, sinceNoted+"allow is also asked for each "+
			"query, such as %s; it must return true for those that a user may run",
			sortedKeys(w.Queries)[0])
	}
}

// checkStatuses names the literal statuses of 300 or more that a webhook returns.
func (w *flow) checkStatuses() {
	isOther := func(pattern string) bool { return w.Routes.ByPattern[pattern].Webhook == "" }
	hooks := slices.DeleteFunc(sortedKeys(w.Routes.ByPattern), isOther)
	for _, f := range w.framesOf(script.Route, hooks) {
		for _, node := range f.nodes {
			if s, ok := node.(*ast.ReturnStmt); ok && len(s.Exprs) > 0 &&
				slices.ContainsFunc(w.valueOf(f, s.Exprs[0]), isRefusal) {
				w.reject(claim{f.tree, s, "status"}, "undone-webhook", sinceNoted+"a status of 300 or "+
					"more undoes the writes of a webhook; to keep them, return a status below 300")
			}
		}
	}
}

// isRefusal reports whether a value is a table constructor with a literal status of 300 or more.
func isRefusal(f fact) bool {
	if f.kind != tableKind || f.shape.made.in == nil {
		return false
	}
	made := f.shape.made
	number, ok := made.in.original(fieldOf(made.node, "status")).(*ast.NumberExpr)
	if !ok {
		return false
	}
	status, _ := strconv.ParseFloat(number.Value, 64)
	return status >= 300
}

// checkUntypedBounds names the parameters that may be nil where that once widened a range.
func (w *flow) checkUntypedBounds() {
	isTested := map[*variable]bool{}
	for _, t := range w.trees {
		for use, v := range t.named {
			if t.mayNoticeNil(use) {
				isTested[v], isTested[t.variableOf(t.original(use))] = true, true
			}
		}
	}
	for _, f := range w.frames {
		for _, c := range f.calls {
			for _, e := range boundsOf(c) {
				v := f.variableOf(f.original(e))
				text, isParameter := w.writtenType(f, v)
				if isParameter && !isTested[v] && (text == "" || text == "any") && mayBeAny(w.valueOf(f, e)) {
					w.reject(claim{f.tree, e, "untyped"}, "untyped-bound", sinceNoted+"a call fails if this "+
						"parameter is nil, as the last value of a prefix or a bound of remove; declare its "+
						"type, or pass it only if there is a value")
				}
			}
		}
	}
}

func mayBeAny(values facts) bool { return values.has(unknownKind) || values.has(tableKind) }

// boundsOf returns the last value in the prefix of a call and, for a removal, its bounds.
func boundsOf(c *call) (bounds []ast.Expr) {
	if c.builtin == nil || len(c.builtin.Options) == 0 {
		return nil
	}
	options, ok := c.in.original(c.arg(c.builtin.OptionsAt)).(*ast.TableExpr)
	if !ok {
		return nil
	}
	for _, f := range options.Fields {
		if c.isRemoval() && slices.Contains(lua.RangeOptions[:], textOf(f.Key)) {
			bounds = append(bounds, f.Value)
		}
	}
	prefix, ok := c.in.original(fieldOf(options, "prefix")).(*ast.TableExpr)
	if ok && len(prefix.Fields) > 0 {
		bounds = append(bounds, prefix.Fields[len(prefix.Fields)-1].Value)
	}
	return bounds
}

// mayNoticeNil reports whether a use is tested, has a default, or is passed to assert or type.
func (t *tree) mayNoticeNil(use *ast.IdentExpr) bool {
	either, ok := t.parent(use).(*ast.LogicalOpExpr)
	return ok && either.Lhs == use || t.isTested(use) ||
		t.callOf(t.parent(use), "assert", "type") != nil
}

// writtenType returns the type in the comment on a parameter of a frame, or an empty string. ok is
// false for other variables, for nil, and for a parameter that is assigned to.
func (w *flow) writtenType(f *frame, v *variable) (text string, ok bool) {
	i := slices.Index(f.params[f.expr], v)
	if i < 0 || v.isAssigned {
		return "", false
	}
	if texts := w.signatureOf(f).texts; i < len(texts) {
		text = texts[i]
	}
	return text, true
}

// checkReturns names the statements by which a command or a route may return a failure.
func (w *flow) checkReturns() {
	commands := slices.Concat(sortedKeys(w.Commands), sortedKeys(w.Internal))
	r := &returns{flow: w, failing: map[*frame]bool{}, seen: map[*frame]bool{}}
	for _, f := range slices.Concat(w.framesOf(script.Command, commands),
		w.framesOf(script.Route, sortedKeys(w.Routes.ByPattern))) {
		for _, node := range f.nodes {
			if s, ok := node.(*ast.ReturnStmt); ok && r.mayFail(f, s) {
				w.reject(claim{f.tree, s, "fails"}, "failing-return", sinceNoted+"returning nil or false "+
					"and then a string or a table fails the call, and undoes its writes; if it is to "+
					"succeed, return one value")
				r.seen = map[*frame]bool{} // in a cycle, some may lead to the failure too
			}
		}
	}
}

// returns searches the functions whose results a command or a route passes on.
type returns struct {
	*flow
	failing, seen map[*frame]bool
}

// mayFail reports whether a statement may return nil or false, and then a string or a table.
func (r *returns) mayFail(f *frame, s *ast.ReturnStmt) bool {
	if len(s.Exprs) > 1 {
		return !r.isTrue(f, s.Exprs[0]) && r.mayBeMessage(f, s.Exprs[1])
	}
	if len(s.Exprs) == 0 || !isMulti(s.Exprs[0]) {
		return false
	}
	e, ok := s.Exprs[0].(*ast.FuncCallExpr)
	return ok && slices.ContainsFunc(r.callsOf(f, e), r.mayPassOn)
}

// mayPassOn is mayFail for all results of a call.
func (r *returns) mayPassOn(c *call) bool {
	if c.callee == nil {
		return c.name() == "pcall" || c.name() == "xpcall" || slices.ContainsFunc(c.inner, r.mayPassOn)
	}
	if !r.failing[c.callee] && !r.seen[c.callee] {
		r.seen[c.callee] = true
		r.failing[c.callee] = slices.ContainsFunc(c.callee.nodes, func(node any) bool {
			s, ok := node.(*ast.ReturnStmt)
			return ok && r.mayFail(c.callee, s)
		})
	}
	return r.failing[c.callee]
}

// trueFunctions has the built-in functions whose first result is never nil or false.
var trueFunctions = []string{
	"ctx.index", "ctx.now", "ctx.time", "json.encode", "map:add", "map:count", "map:len", "map:range",
	"math.floor", "math.max", "math.min", "string.format", "table.concat", "tostring",
}

// isTrue reports whether an expression is known to be neither nil nor false.
func (w *flow) isTrue(f *frame, e ast.Expr) bool {
	for range maxAliases {
		if either, ok := f.original(e).(*ast.LogicalOpExpr); ok && either.Operator == "or" {
			e = either.Rhs
		}
	}
	switch e := f.original(e).(type) {
	case *ast.TrueExpr, *ast.NumberExpr, *ast.StringExpr, *ast.TableExpr, *ast.ArithmeticOpExpr,
		*ast.StringConcatOpExpr, *ast.UnaryMinusOpExpr, *ast.UnaryLenOpExpr:
		return true
	case *ast.FuncCallExpr:
		mayBeFalse := func(c *call) bool { return !slices.Contains(trueFunctions, c.name()) }
		return f.spans[e].within == f.expr && !slices.ContainsFunc(w.callsOf(f, e), mayBeFalse)
	case *ast.IdentExpr:
		text, _ := w.writtenType(f, f.variableOf(e))
		return slices.Contains([]string{"integer", "number", "string", "table"}, text)
	}
	return false
}

// mayBeMessage reports whether an expression may be a string or a table.
func (w *flow) mayBeMessage(f *frame, e ast.Expr) bool {
	text, _ := w.writtenType(f, f.variableOf(f.original(e)))
	return len(w.valueOf(f, e).without(functionKind)) > 0 &&
		!slices.Contains([]string{"boolean", "integer", "number"}, strings.TrimSuffix(text, "?"))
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

// queryRoutes returns the frames of the routes that are queries.
func (w *flow) queryRoutes() []*frame {
	isOther := func(pattern string) bool { return !w.Routes.ByPattern[pattern].IsQuery() }
	return w.framesOf(script.Route, slices.DeleteFunc(sortedKeys(w.Routes.ByPattern), isOther))
}
