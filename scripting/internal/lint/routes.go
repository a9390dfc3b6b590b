package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// checkRoutes applies the rules about routes.
func (c *checker) checkRoutes() {
	firstOf := map[string]string{} // the first pattern of each webhook
	for _, r := range c.Description.Routes {
		warn := func(name, message string) {
			c.warnings = append(c.warnings, bundle.Warn(name, c.treeOf(r.File).file, r.Line, message))
		}
		if r.Webhook == "" {
			if c.HasAllow && !r.IsQuery && !slices.ContainsFunc(r.Headers, isCredential) &&
				c.writesForAll(r.Pattern) {
				warn("open-route", "allow does not guard routes, so anybody can run "+r.Pattern+"; give it "+
					"a webhook, check a credential in it, or make it a command")
			}
			continue
		}
		if strings.Contains(r.Pattern, "{") {
			warn("shared-ids", "all paths of "+r.Pattern+" share their delivery ids, so a delivery is "+
				"skipped if another path has had its id, and the path is not signed; use a fixed path")
		}
		if first := firstOf[r.Webhook]; first != "" {
			warn("shared-webhook", r.Pattern+" and "+first+" have one webhook, so a delivery can be "+
				"applied at both; give each route its own webhook")
		} else {
			firstOf[r.Webhook] = r.Pattern
		}
	}
	for _, f := range findAll(c, script.Route, c.Routes.ByPattern) {
		c.checkWaits(f, "a route")
		c.checkDraws(f)
		if r := c.Routes.ByPattern[f.name]; c.Rules.HeaderDigests && !r.IsQuery() &&
			slices.Contains(r.Headers, "cookie") && fieldOf(f.parent(f.expr), "run") == f.expr &&
			fieldOf(f.parent(f.expr), "digest") == nil {
			c.warn("logged-cookie", f.tree, f.expr, "the cookies of %s are stored in the log; "+
				"add digest = { cookie = true }, or false if the function needs their text", f.name)
		}
		if c.Routes.ByPattern[f.name].Webhook != "" {
			c.checkStatuses(f)
		}
	}
}

// writesForAll reports whether a route may write, and has no refusal of its own for a stranger.
func (c *checker) writesForAll(pattern string) (mayWrite bool) {
	f, ok := c.find(script.Route, pattern)
	if !ok {
		return false
	}
	for _, node := range f.below(f.expr) {
		if n, ok := node.(*ast.NumberExpr); ok && (n.Value == "401" || n.Value == "403") ||
			textOf(node) == "forbidden" {
			return false
		}
		if call, ok := node.(*ast.FuncCallExpr); ok {
			mayWrite = mayWrite || slices.Contains(writingMethods, call.Method) ||
				f.variableOf(call.Func) != nil || f.callOf(call, "emit", "timer.at", "timer.cancel") != nil
		}
	}
	return mayWrite
}

// writingMethods has the methods by which collections and services change the state.
var writingMethods = []string{
	"set", "set_all", "add", "delete", "remove", "remove_value", "rename", "expire", "call", "request",
}

// isCredential reports whether a header may tell a route who calls it.
func isCredential(header string) bool {
	return slices.ContainsFunc([]string{"auth", "cookie", "token", "key", "secret"},
		func(part string) bool { return strings.Contains(header, part) })
}

// checkStatuses looks for a response that asks the sender of a webhook to repeat the delivery.
func (c *checker) checkStatuses(f function) {
	for _, node := range f.own() {
		statement, ok := node.(*ast.ReturnStmt)
		if !ok || len(statement.Exprs) == 0 {
			continue
		}
		if number, ok := fieldOf(statement.Exprs[0], "status").(*ast.NumberExpr); ok {
			if status, _ := strconv.Atoi(number.Value); script.AsksForRetry(status) {
				c.warn(script.KeptDelivery, f.tree, statement, "%s", script.KeptDeliveryText(status))
			}
		}
	}
}
