package lint

import (
	"slices"
	"sort"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// checkRows applies the rules about the keys and values of collections.
func (c *checker) checkRows(t *tree, isReadOnly map[*ast.FunctionExpr]bool) {
	mayStore := func(node any) bool {
		for f := t.spans[node].within; f != nil; f = t.spans[f].within {
			if isReadOnly[f] {
				return false
			}
		}
		return true
	}
	for _, v := range t.variables {
		if change := lostChange(t, v); change != nil && mayStore(change) {
			c.warn("lost-change", t, change, "%s is a copy of what is stored, and this change is lost; "+
				"store it with set", v.name)
			c.doubtIf(isOnlyPrepared(t, v))
		}
	}
	mayBeOnePerEntry := c.onePerEntry(t)
	for _, node := range t.nodes {
		if get := t.methodOf(node, "get"); get != nil && pathOf(t, get) != get &&
			isChanged(t, pathOf(t, get)) {
			c.warn("lost-change", t, get.Receiver, "get returns a copy of what is stored, and this change "+
				"is lost; store it with set")
		}
		call := t.methodOf(node, "set")
		if call == nil || len(call.Args) != 2 || is[*ast.NilExpr](call.Args[1]) {
			continue
		}
		if isEntryKey(t, call.Args[0]) {
			c.warn("entry-as-key", t, call.Receiver, "ctx.index() is equal for all commands of an import "+
				"or a pipeline, so their rows overwrite each other; take the key from a counter")
			c.doubtIf(mayBeOnePerEntry(call))
		}
	}
}

// onePerEntry returns a function that reports whether a call of set may mean to keep one row for
// each entry: its value is a constant, the script reads the row of the entry, or only a
// migration runs it.
func (c *checker) onePerEntry(t *tree) func(set *ast.FuncCallExpr) bool {
	var upgrades []function
	for _, m := range language.Inspect(c.Script).MigrationFunctions() {
		file, line := lua.Declared(m.Value)
		if f, ok := c.findAt("", file, line, lua.ParameterNames(m.Value)); ok && f.tree == t {
			upgrades = append(upgrades, f)
		}
	}
	isRead := map[string]bool{} // by the spelling of the map
	for _, node := range t.nodes {
		if read := t.methodOf(node, "get", "has"); read != nil && isEntryKey(t, argument(read, 0)) {
			isRead[t.spelling(read.Receiver)] = true
		}
	}
	return func(set *ast.FuncCallExpr) bool {
		return is[ast.ConstExpr](set.Args[1]) || isRead[t.spelling(set.Receiver)] ||
			slices.ContainsFunc(upgrades, func(f function) bool { return t.contains(f.expr, set) })
	}
}

// isOnlyPrepared reports whether each change of a copy may only prepare a field for a later read,
// as a default or a conversion does. One that adds to the field is meant to last.
func isOnlyPrepared(t *tree, v *variable) bool {
	isReadLater := map[string]bool{} // by the spelling of the path
	for _, use := range slices.Backward(v.uses) {
		switch path := pathOf(t, use); {
		case !isChanged(t, path):
			isReadLater[t.spelling(path)] = true
		case isDefaulted(t, path):
		case !is[*ast.AssignStmt](t.parent(path)), !isReadLater[t.spelling(path)],
			addsTo(t, assignedTo(t, path), path):
			return false
		}
	}
	return true
}

// assignedTo returns the expression in the position of a target of an assignment, or nil.
func assignedTo(t *tree, target ast.Expr) ast.Expr {
	s := t.parent(target).(*ast.AssignStmt)
	lo := t.spans[target].lo
	i := sort.Search(len(s.Lhs), func(i int) bool { return t.spans[s.Lhs[i]].lo >= lo })
	if i < len(s.Rhs) {
		return s.Rhs[i]
	}
	return nil
}

// addsTo reports whether a value combines a path with something else.
func addsTo(t *tree, value, path ast.Expr) bool {
	call, isCall := value.(*ast.FuncCallExpr)
	combines := is[*ast.ArithmeticOpExpr](value) || is[*ast.StringConcatOpExpr](value) ||
		isCall && len(call.Args) > 1 && call.Receiver == nil
	isPath := func(node any) bool { return is[*ast.AttrGetExpr](node) && t.isSame(node, path) }
	return combines && slices.ContainsFunc(t.below(value), isPath)
}

// isSame reports whether two nodes are written alike.
func (t *tree) isSame(a, b any) bool {
	return len(t.below(a)) == len(t.below(b)) && slices.Equal(t.shape(a), t.shape(b))
}

// spelling returns a text that two nodes share if they are written alike.
func (t *tree) spelling(node any) string { return strings.Join(t.shape(node), "\n") }

// isCopy reports whether a variable holds a value that was read from a collection.
func isCopy(t *tree, v *variable) bool {
	if v.isLoop {
		return v.result == 1 && t.methodOf(v.value, "pairs") != nil
	}
	value := v.value
	if either, ok := value.(*ast.LogicalOpExpr); ok && either.Operator == "or" {
		value = either.Lhs
	} else if call := t.callOf(value, "assert"); call != nil {
		value = argument(call, 0)
	}
	return v.result == 0 && t.methodOf(value, "get") != nil
}

// lostChange returns the first change of a copy that can reach no collection, or nil. The copy
// itself must go nowhere, and after the change its fields may only be tested, returned or assigned
// to each other.
func lostChange(t *tree, v *variable) (change *ast.IdentExpr) {
	if v.isAssigned || !isCopy(t, v) {
		return nil
	}
	isPassedOn := false // a field was, before the change
	for _, use := range v.uses {
		path := pathOf(t, use)
		switch {
		case isDefaulted(t, path):
		case isChanged(t, path) && (path != use || is[*ast.FuncCallExpr](t.parent(path))):
			if change == nil {
				change = use
			}
		case t.isTested(path):
		case path == use && !is[*ast.UnaryLenOpExpr](t.parent(use)):
			return nil
		case endsHere(t, v, path):
		case change != nil:
			return nil
		default:
			isPassedOn = true
		}
	}
	if change != nil && isPassedOn && isInLoop(t, v, change) {
		return nil
	}
	return change
}

// pathOf returns the longest expression like v.a[b].c that begins with a name.
func pathOf(t *tree, e ast.Expr) ast.Expr {
	for {
		get, ok := t.parent(e).(*ast.AttrGetExpr)
		if !ok || get.Object != e {
			return e
		}
		e = get
	}
}

// isChanged reports whether a path is assigned to, or is the list of a statement like
// table.insert(list, x).
func isChanged(t *tree, path ast.Expr) bool {
	if assignment, ok := t.parent(path).(*ast.AssignStmt); ok {
		return t.spans[path].lo >= t.spans[assignment.Lhs[0]].lo // the targets follow the values
	}
	call := t.callOf(t.parent(path), "table.insert", "table.remove")
	return call != nil && argument(call, 0) == path && is[*ast.FuncCallStmt](t.parent(call))
}

// isDefaulted reports whether a path is assigned to as in row.n = row.n or 0, which is meant for
// the copy alone.
func isDefaulted(t *tree, path ast.Expr) bool {
	s, ok := t.parent(path).(*ast.AssignStmt)
	if !ok || len(s.Lhs) != 1 || s.Lhs[0] != path {
		return false
	}
	either, ok := s.Rhs[0].(*ast.LogicalOpExpr)
	return ok && either.Operator == "or" && t.isSame(either.Lhs, path)
}

// endsHere reports whether a field of v is read only for a test, for the result of the function, or
// for a field of v.
func endsHere(t *tree, v *variable, node any) bool {
	for {
		switch p := t.parent(node).(type) {
		case *ast.FuncCallExpr:
			return false
		case *ast.IfStmt:
			return true
		case *ast.ReturnStmt:
			return t.spans[p].within == t.spans[v.value].within
		case *ast.AssignStmt:
			return len(p.Lhs) == 1 && t.variableOf(t.nodes[t.spans[p.Lhs[0]].lo+depthOf(p.Lhs[0])]) == v
		case ast.Expr:
			node = p
		default:
			return false
		}
	}
}

// depthOf returns the number of indexing operations in a path.
func depthOf(path ast.Expr) (n int) {
	for get, ok := path.(*ast.AttrGetExpr); ok; get, ok = get.Object.(*ast.AttrGetExpr) {
		n++
	}
	return n
}

// isInLoop reports whether a node can run several times for one value of a variable.
func isInLoop(t *tree, v *variable, node any) bool {
	for declared := t.spans[v.value].lo; node != nil && t.spans[node].lo > declared; {
		switch node.(type) {
		case *ast.WhileStmt, *ast.RepeatStmt, *ast.NumberForStmt, *ast.GenericForStmt,
			*ast.FunctionExpr:
			return true
		}
		node = t.parent(node)
	}
	return false
}

// isEntryKey reports whether a key has ctx.index(), and varies with nothing but the entry and the
// user.
func isEntryKey(t *tree, key ast.Expr) (hasIndex bool) {
	open := []ast.Expr{key}
	for n := 0; len(open) > 0; n++ {
		node := t.valueOf(open[0])
		open = open[1:]
		join, isJoin := node.(*ast.StringConcatOpExpr)
		call, isCall := node.(*ast.FuncCallExpr)
		switch {
		case n > 4*maxAliases:
			return false
		case isJoin:
			open = append(open, join.Lhs, join.Rhs)
		case t.callOf(node, "tostring", "string.format") != nil,
			isCall && call.Method == "format" && is[*ast.StringExpr](call.Receiver):
			open = append(open, call.Args...)
		case t.callOf(node, "ctx.index") != nil:
			hasIndex = true
		case !is[ast.ConstExpr](node) && t.callOf(node, "ctx.user", "ctx.term", "ctx.time") == nil:
			return false
		}
	}
	return hasIndex
}

// readOnly returns the queries, the routes that are queries, the invariant and, if w is not nil,
// the functions that only these call. What they change can only be meant for themselves.
func (c *checker) readOnly(w *flow) map[*ast.FunctionExpr]bool {
	all := map[*ast.FunctionExpr]bool{}
	if w != nil {
		only := (&typeChecker{flow: w, callers: w.callersOf()}).reachedOnly(slices.Concat(
			w.framesOf(script.Query, sortedKeys(c.Queries)), w.queryRoutes(),
			w.framesOf(script.Invariant, []string{""})))
		for _, f := range w.frames {
			soFar, isKnown := all[f.expr]
			all[f.expr] = only[f] && (soFar || !isKnown)
		}
	}
	for _, f := range findAll(c, script.Query, c.Queries) {
		all[f.expr] = true
	}
	for _, f := range findAll(c, script.Route, c.Routes.ByPattern) {
		all[f.expr] = c.Routes.ByPattern[f.name].IsQuery()
	}
	if f, ok := c.find(script.Invariant, ""); ok {
		all[f.expr] = true
	}
	return all
}
