package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

const undefinedName = "undefined-name"

// checkGlobals looks for global variables that have no value.
func (w *flow) checkGlobals() {
	for _, use := range w.vm.Undefined() {
		if !w.vm.Global(use.Global).IsNil() { // checkFields reports it
			continue
		}
		message := "undefined variable '" + use.Global + "'; define it with 'local' before its use"
		names := w.vm.Globals()
		for _, v := range w.treeOf(use.File).variables {
			names = append(names, v.name)
		}
		if near := misspelled(use.Global, names); near != "" {
			message = "undefined variable '" + use.Global + "'" + didYouMean(near)
		}
		for _, name := range []string{use.Global, use.Global + "." + use.Field} {
			if instead := w.vm.Absent(name); instead != "" {
				message = name + " is not available: " + instead
			}
		}
		w.warnings = append(w.warnings, bundle.Warn(undefinedName, use.File, use.Line, message))
	}
}

// access is a read of a field, or the lookup of a method.
type access struct {
	claim
	object   ast.Expr
	isCalled bool
	isMethod bool
}

// fieldChecker judges the names of fields and methods.
type fieldChecker struct {
	*flow
	optional map[string]bool // the fields that the script somewhere tests, or gives a default
	methods  []string        // of strings and objects, and the script's own
	globals  map[lua.Value]string
}

// checkFields looks for fields and methods that their objects do not have.
func (w *flow) checkFields() {
	c := w.newFieldChecker()
	for _, f := range w.frames {
		for _, node := range f.nodes {
			if a, ok := f.accessOf(node); ok {
				for _, object := range w.valueOf(f, a.object) {
					c.check(a, object)
				}
				c.checkCalled(f, node)
			}
		}
	}
}

func (w *flow) newFieldChecker() *fieldChecker {
	c := &fieldChecker{flow: w, optional: w.optionalFields(), globals: map[lua.Value]string{}}
	for _, name := range w.vm.Globals() {
		if w.vm.IsPredefined(name) {
			c.globals[w.vm.Global(name)] = name
		}
	}
	for _, t := range w.vm.Methods() {
		c.methods = append(c.methods, keysOf(t)...)
	}
	for _, t := range w.trees {
		for _, node := range t.nodes {
			if s, ok := node.(*ast.FuncDefStmt); ok && s.Name.Method != "" {
				c.methods = append(c.methods, s.Name.Method)
			}
		}
	}
	return c
}

// optionalFields returns the names of the fields that the script expects to be nil at times.
func (w *flow) optionalFields() map[string]bool {
	names := map[string]bool{}
	for _, t := range w.trees {
		for _, node := range t.nodes {
			if get, ok := t.valueOf(node).(*ast.AttrGetExpr); ok && t.mayBeNil(node) {
				names[textOf(get.Key)] = true
			}
			if get, ok := node.(*ast.AttrGetExpr); ok && t.mayBeNil(node) {
				names[textOf(get.Key)] = true
			}
		}
	}
	return names
}

// mayBeNil reports whether a node is tested, or has a default.
func (t *tree) mayBeNil(node any) bool {
	either, ok := t.parent(node).(*ast.LogicalOpExpr)
	return ok && (either.Lhs == node || t.mayBeNil(either)) || t.isTested(node) ||
		t.callOf(t.parent(node), "type") != nil
}

// accessOf returns the access that a node is. Its name is empty if the key is not a literal string.
func (t *tree) accessOf(node any) (a access, ok bool) {
	switch n := node.(type) {
	case *ast.FuncCallExpr:
		return access{claim{t, n, n.Method}, n.Receiver, true, true}, n.Receiver != nil
	case *ast.AttrGetExpr:
		a = access{claim: claim{t, n.Key, textOf(n.Key)}, object: n.Object}
		switch p := t.parent(n).(type) {
		case *ast.FuncCallExpr:
			a.isCalled = p.Func == n
		case *ast.AssignStmt:
			return a, !slices.Contains(p.Lhs, ast.Expr(n))
		case *ast.FuncDefStmt:
			return a, false
		}
		return a, true
	}
	return a, false
}

func (c *fieldChecker) check(a access, object fact) {
	switch t := c.fieldsOf(object); {
	case object.mayBeFiltered:
		c.accept(a.claim)
	case object.kind == textKind && !a.isCalled && !is[*ast.StringExpr](a.object):
		c.reject(a.claim, "string-field", "%s is a string, which has no fields%s", describe(a.object),
			decodingAdvice(a.object))
		if decodingAdvice(a.original(a.object)) == "" || !is[*ast.AttrGetExpr](a.original(a.object)) {
			c.doubt(a.claim) // a function may take a string or a table
		}
	case a.name == "":
		c.accept(a.claim)
	case t != nil && !lacks(t, a.name):
		c.accept(a.claim)
	case object.kind == textKind:
		c.choose(a.claim, keysOf(t), undefinedName, "a string has no method '%s'", a.name)
	case object.value.Object() != nil:
		c.choose(a.claim, keysOf(t), undefinedName, "%s has no method '%s'",
			object.value.Object().Name, a.name)
	case t != nil:
		c.checkLoaded(a, object.value)
	case a.isMethod:
		c.checkMethod(a)
	case object.kind != tableKind:
		c.accept(a.claim)
	case object.shape.sample != nil:
		c.checkSampled(a, object.shape)
	default:
		c.checkWritten(a, object.shape)
	}
}

// checkCalled looks for a built-in function that is used in place of its result, as in
// ctx.user == name.
func (c *fieldChecker) checkCalled(f *frame, node any) {
	get, ok := node.(*ast.AttrGetExpr)
	if !ok || !f.needsResult(get) || !c.vm.IsPredefined(f.global(get.Object)) {
		return
	}
	for _, v := range c.valueOf(f, get) {
		if g := c.vm.Signature(v.value); g != nil {
			c.reject(claim{f.tree, get, ""}, undefinedName, "%s is a function; call it, as in %[1]s()",
				g.Name)
		}
	}
}

// needsResult reports whether the use of a field makes no sense for a function.
func (t *tree) needsResult(get *ast.AttrGetExpr) bool {
	isOfContext := t.global(get.Object) == "ctx"
	switch p := t.parent(get).(type) {
	case *ast.ArithmeticOpExpr, *ast.StringConcatOpExpr, *ast.UnaryLenOpExpr:
		return true
	case *ast.AttrGetExpr:
		return p.Object == get || isOfContext
	case *ast.RelationalOpExpr:
		return isOfContext && !is[*ast.NilExpr](p.Lhs) && !is[*ast.NilExpr](p.Rhs)
	case *ast.TableExpr: // it is stored
		return isOfContext && t.methodOf(t.parent(p), "set") != nil
	case *ast.FuncCallExpr:
		return p.Receiver == get || isOfContext && t.methodOf(p, "get", "set", "has", "delete") != nil
	}
	return false
}

// checkLoaded judges a field that a loaded table lacks. No call can add it.
func (c *fieldChecker) checkLoaded(a access, table lua.Value) {
	var names []string
	tables, _ := inheritance(table.Table())
	for _, t := range tables {
		names = append(names, keysOf(t)...)
	}
	global, library := c.globals[table], c.vm.Library(table)
	isNear, isOptional := misspelled(a.name, names) != "", c.optional[a.name]
	switch instead := c.vm.Absent(global + "." + a.name); {
	case instead != "":
		c.reject(a.claim, undefinedName, "%s.%s is not available: %s", global, a.name, instead)
	case isOptional && !isNear: // as in a test for what a later version adds
		c.accept(a.claim)
	case global != "":
		c.choose(a.claim, names, undefinedName, "there is no function %s.%s", global, a.name)
	case library != "":
		c.choose(a.claim, names, undefinedName, "the library %s has no function %s", library, a.name)
	case !isOptional && (isNear || a.isCalled):
		c.choose(a.claim, names, undefinedName, "%s has no field '%s'", describe(a.object), a.name)
	default:
		c.accept(a.claim)
	}
}

// checkMethod judges a method of an unknown value: some string, object or table must have it.
func (c *fieldChecker) checkMethod(a access) {
	near := ""
	if !slices.Contains(c.methods, a.name) && !c.loaded[a.name] && !c.hasText(a.name) {
		near = misspelled(a.name, c.methods)
	}
	if near == "" || c.hasComputedMethods() {
		c.accept(a.claim)
	} else {
		c.reject(a.claim, undefinedName, "nothing has a method '%s'%s", a.name, didYouMean(near))
	}
}

// hasComputedMethods reports whether a function of the script may be the metamethod __index.
func (c *fieldChecker) hasComputedMethods() bool {
	for _, t := range c.trees {
		for _, node := range t.nodes {
			for key, value := range definitions(node) {
				if textOf(key) == "__index" && is[*ast.FunctionExpr](t.valueOf(value)) {
					return true
				}
			}
		}
	}
	return false
}

// checkSampled judges a field of a table that a node has made.
func (c *fieldChecker) checkSampled(a access, s *shape) {
	if _, isAssigned := c.replaced[a.name]; isAssigned || s.fields[element] != nil {
		c.accept(a.claim)
		return
	}
	problem := "%s has no field '%s'"
	if s.what == "request.headers" {
		problem = "%s has only the headers that the route lists, in lower case, and not '%s'"
	}
	c.choose(a.claim, sortedKeys(s.sample), undefinedName, problem, s.what, a.name)
}

func lacks(t *lua.Table, name string) bool {
	_, isAbsent := lookUp(t, name)
	return isAbsent
}

func keysOf(t *lua.Table) (names []string) {
	for k := range t.All {
		if k.IsString() {
			names = append(names, k.Text())
		}
	}
	return names
}

// describe returns a variable or a field as it is written, or words for another expression.
func describe(e ast.Expr) string {
	var names []string
	for get, ok := e.(*ast.AttrGetExpr); ok && textOf(get.Key) != ""; get, ok = e.(*ast.AttrGetExpr) {
		names, e = append(names, textOf(get.Key)), get.Object
	}
	name, ok := e.(*ast.IdentExpr)
	if !ok {
		return "this value"
	}
	names = append(names, name.Value)
	slices.Reverse(names)
	return strings.Join(names, ".")
}

// decodingAdvice says how to get a table from a string.
func decodingAdvice(e ast.Expr) string {
	switch name := describe(e); {
	case strings.HasSuffix(name, "body"):
		return "; decode it first, as with json.decode(" + name + ")"
	case strings.HasSuffix(name, "query"):
		return "; decode it first with from_form of the library encoding"
	}
	return ""
}
