package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// checkTypes looks for a default that a comment states, and its function does not apply.
func (c *checker) checkTypes() {
	for _, d := range c.Description.Functions {
		kind := script.Command
		if d.IsQuery {
			kind = script.Query
		}
		f, ok := c.find(kind, d.Name)
		if !ok || len(d.Annotations) != len(f.params[f.expr]) {
			continue
		}
		for i, v := range f.params[f.expr] {
			if text := d.Annotations[i].Default; text != "" && text != "false" && !mayDefault(f.tree, v) {
				c.warn("unapplied-default", f.tree, f.expr, "the default of %s is shown but not applied, so "+
					"it is nil; begin with %[1]s = %[1]s or %s", v.name, text)
			}
		}
	}
}

// mayDefault reports whether a parameter is assigned, tested, or passed to what could do either.
func mayDefault(t *tree, v *variable) bool {
	return v.isAssigned || slices.ContainsFunc(v.uses, func(use *ast.IdentExpr) bool {
		switch p := t.parent(use).(type) {
		case *ast.ArithmeticOpExpr, *ast.StringConcatOpExpr, *ast.UnaryMinusOpExpr:
			return false
		case *ast.RelationalOpExpr:
			return p.Operator == "==" || p.Operator == "~="
		case *ast.FuncCallExpr:
			return t.methodOf(p, "set", "add") == nil
		case *ast.TableExpr:
			return t.methodOf(t.parent(p), "set", "range", "keys") == nil
		}
		return true
	})
}

// checkFunctions applies the rules about commands, queries and internal functions.
func (c *checker) checkFunctions() {
	commands := findAll(c, script.Command, c.Commands)
	for _, f := range slices.Concat(commands, findAll(c, script.Query, c.Queries)) {
		c.checkCursor(f)
	}
	for _, f := range commands {
		c.checkDraws(f)
	}
	for _, f := range findAll(c, script.Command, c.Internal) {
		if !slices.ContainsFunc(commands, func(o function) bool { return o.expr == f.expr }) {
			c.checkSeries(f)
			c.checkWaits(f, "an internal function")
		}
	}
}

func (c *checker) checkCursor(f function) {
	for _, node := range f.own() {
		statement, ok := node.(*ast.ReturnStmt)
		if !ok || len(statement.Exprs) == 0 {
			continue
		}
		var last any = statement.Exprs[len(statement.Exprs)-1]
		if v := f.variableOf(last); v != nil && v.result == 1 && len(statement.Exprs) > 1 {
			last = v.value // as in return rows, cursor
		}
		if call := f.methodOf(last, "page", "scan"); call != nil && !call.AdjustRet {
			c.warn("lost-cursor", f.tree, statement, "%s returns only the rows of %s and drops the cursor, "+
				"so the first page looks like the last; return both in a table", f.name, call.Method)
			first := f.original(argument(call, 0))
			isFirstPage := is[ast.ConstExpr](first) ||
				is[*ast.TableExpr](first) && fieldOf(first, "after") == nil
			c.doubtIf(isFirstPage && is[*ast.ReturnStmt](f.parent(call))) // it may want no more
		}
	}
}

func (c *checker) checkWaits(f function, where string) {
	for _, node := range f.own() {
		if call := f.callOf(node, "wait"); call != nil {
			c.warn("wait-returns", f.tree, call.Func, "wait returns at once in %s, so nobody waits; only "+
				"a command that a client calls can wait", where)
		}
	}
}

// holdingCodes has the codes with which a failed timer is held.
var holdingCodes = []string{
	script.Error, script.Limit, script.BadArguments, script.UnknownCommand, "duplicate", "outbox_full",
	"machine-full",
}

// checkSeries looks for a fail before the timer that a function sets for itself.
func (c *checker) checkSeries(f function) {
	var first *ast.FuncCallExpr
	for _, node := range f.own() {
		if call := f.callOf(node, "fail"); call != nil && first == nil &&
			!slices.Contains(holdingCodes, textOf(argument(call, 0))) && !f.endsByCount(call) {
			first = call
		}
		call := f.callOf(node, "timer.at")
		if call == nil || textOf(argument(call, 1)) != f.name {
			continue
		}
		if first != nil {
			c.warn("series-ends", f.tree, first.Func, "this fail comes before %s sets its next timer, and "+
				"ends the series for good; call timer.at first, or end the series with return", f.name)
		}
		return
	}
}

// endsByCount reports whether a call depends only on parameters and constants, as the end of a
// number of attempts does.
func (f function) endsByCount(call *ast.FuncCallExpr) bool {
	branch, ok := f.parent(f.parent(call)).(*ast.IfStmt)
	return ok && !slices.ContainsFunc(f.below(branch.Condition), func(node any) bool {
		return is[*ast.IdentExpr](node) && !is[ast.ConstExpr](f.valueOf(node)) &&
			!slices.Contains(f.params[f.expr], f.variableOf(node))
	})
}

// checkDraws looks for a fail whose condition has a secret random number.
func (c *checker) checkDraws(f function) {
	isDraw := func(node any) bool { return f.methodOf(f.valueOf(node), "integer") != nil }
	for _, node := range f.own() {
		branch, ok := node.(*ast.IfStmt)
		if !ok || !slices.ContainsFunc(f.below(branch.Condition), isDraw) ||
			slices.ContainsFunc(f.below(branch.Condition), f.isLookup) {
			continue
		}
		for _, s := range slices.Concat(branch.Then, branch.Else) {
			if s, ok := s.(*ast.FuncCallStmt); ok && f.callOf(s.Expr, "fail") != nil {
				c.warn("retried-draw", f.tree, s, "this fail depends on a draw and undoes the command, so a "+
					"client can try until it wins; return the outcome")
			}
		}
	}
}

// isLookup reports whether a node looks up a key, as the test for a code that is in use does.
func (t *tree) isLookup(node any) bool { return t.methodOf(node, "has", "get") != nil }

// checkSchedules checks the literals that are expressions of schedules.
func (c *checker) checkSchedules() {
	isSchedule := map[string]bool{}
	for _, s := range c.Schedules {
		isSchedule[s.Cron] = true
	}
	for _, t := range c.trees {
		for _, node := range t.nodes {
			if isSchedule[textOf(node)] {
				c.checkCron(t, node)
			}
		}
	}
}

func (c *checker) checkCron(t *tree, literal any) {
	if f := strings.Fields(textOf(literal)); len(f) == 5 && f[2][0] != '*' && f[4][0] != '*' {
		c.warn("day-or-weekday", t, literal, "a date matches if it has the day %s or the weekday %s, "+
			"and needs not have both; make one of them *, and test it in the function", f[2], f[4])
	}
}
