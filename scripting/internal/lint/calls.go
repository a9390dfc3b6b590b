package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// call is a call of one of the functions that an expression may call.
type call struct {
	expr *ast.FuncCallExpr
	in   *frame
	args []ast.Expr // beginning with the object of a method

	// At most one of these is set.
	builtin *language.Signature
	callee  *frame

	inner       []*call // what pcall, xpcall or state.exempt calls
	isProtected bool    // pcall or xpcall makes it
}

// name returns the name of a built-in function, or an empty string.
func (c *call) name() string {
	if c.builtin == nil {
		return ""
	}
	return c.builtin.Name
}

// arg returns the expression of an argument, or nil.
func (c *call) arg(i int) ast.Expr {
	if i >= 0 && i < len(c.args) {
		return c.args[i]
	}
	return nil
}

// argument returns the values of an argument.
func (w *flow) argument(c *call, i int) facts {
	if last := len(c.args) - 1; i > last && last >= 0 {
		return w.resultOf(c.in, c.args[last], i-last)
	}
	return w.valueOf(c.in, c.arg(i))
}

// argumentsFrom returns the arguments of a call from one on.
func (w *flow) argumentsFrom(c *call, first int) (args arguments) {
	n := len(c.args)
	last := c.arg(n - 1)
	args.isOpen = isMulti(last)
	if args.isOpen && is[*ast.Comma3Expr](last) {
		n += min(max(0, len(c.in.args.list)-c.in.parameters()-1), maxFacts)
	}
	for i := first; i < n; i++ {
		args.list = append(args.list, w.argument(c, i))
	}
	return args
}

// callsOf returns the calls that an expression may make.
func (w *flow) callsOf(f *frame, e *ast.FuncCallExpr) []*call {
	calls, ok := f.resolved[e]
	if ok {
		return calls
	}
	f.resolved[e] = []*call{{expr: e, in: f}} // if it depends on itself
	c, functions := call{expr: e, in: f, args: e.Args}, w.valueOf(f, e.Func)
	if e.Receiver != nil {
		c.args = append([]ast.Expr{e.Receiver}, e.Args...)
		functions = w.index(w.valueOf(f, e.Receiver), factsOf(lua.String(e.Method)))
	}
	f.resolved[e] = w.invoke(c, functions)
	return f.resolved[e]
}

// invoke records a call of each of some functions.
func (w *flow) invoke(like call, functions facts) (calls []*call) {
	for _, function := range functions {
		c := new(like)
		calls, c.in.calls = append(calls, c), append(c.in.calls, c)
		target, isOfScript := w.closureOf(function)
		switch c.builtin = w.vm.Signature(function.value); {
		case c.builtin != nil:
			w.invokeBuiltIn(c)
		case isOfScript && !c.in.isLoading:
			c.callee = w.enter(target, w.argumentsFrom(c, 0))
		default:
			w.escape(c)
		}
	}
	return calls
}

// escape records that an unknown function gets the arguments of a call. It may be a method that
// stores them.
func (w *flow) escape(c *call) {
	for i := range c.args {
		if values := w.argument(c, i); i > 0 || c.expr.Receiver == nil {
			w.markComputed(values)
		}
	}
	if strings.HasPrefix(c.expr.Method, "set") && !c.in.isLoading {
		for _, rows := range w.rows {
			rows.isOpen = true
		}
	}
}

// invokeBuiltIn records what a built-in function calls and stores.
func (w *flow) invokeBuiltIn(c *call) {
	inner := call{expr: c.expr, in: c.in, args: c.args[min(1, len(c.args)):]}
	switch c.name() {
	case "pcall", "state.exempt":
		inner.isProtected = c.name() == "pcall"
		c.inner = w.invoke(inner, w.argument(c, 0))
	case "xpcall":
		inner.args, inner.isProtected = nil, true
		c.inner = w.invoke(inner, w.argument(c, 0))
		for _, f := range w.argument(c, 1) {
			if handler, ok := w.closureOf(f); ok && !c.in.isLoading {
				w.enter(handler, arguments{list: []facts{{{kind: caughtKind, catch: c}}}})
			}
		}
	case "timer.at":
		w.callLater(c, 1, w.argumentsFrom(c, 2))
	case "service:call", "service:request":
		args := w.argumentsFrom(c, 3)
		args.list = slices.Insert(args.list, 0, tableOf(w.answer))
		w.callLater(c, 2, args)
	case "map:set":
		putInto(w.rowsOf(c), w.argument(c, 2))
		w.storeRows(c, w.argument(c, 2))
	case "value:set":
		putInto(w.rowsOf(c), w.argument(c, 1))
		w.storeRows(c, w.argument(c, 1))
	case "state.value":
		w.storeInitial(c)
	case "map:set_all":
		putInto(w.rowsOf(c), anything)
		w.storeRows(c, w.partsOf(w.argument(c, 1), anyKey))
	case "table.insert":
		w.store(site{c.in, c.expr}, w.argument(c, 0), nil, source{expr: c.arg(len(c.args) - 1)})
	case "table.sort":
		items := w.index(w.argument(c, 0), nil)
		for _, f := range w.argument(c, 1) {
			if less, ok := w.closureOf(f); ok && !c.in.isLoading {
				w.enter(less, arguments{list: []facts{items, items}})
			}
		}
	case "setmetatable", "rawset":
		w.escape(c)
	}
}

// callLater enters the commands that an argument names.
func (w *flow) callLater(c *call, i int, args arguments) {
	for _, name := range w.commandsOf(c, i) {
		if name.isLiteral() && !c.in.isLoading {
			if f := w.enterEntry(script.Command, name.value.Text(), args); f != nil {
				c.in.later = append(c.in.later, f)
			}
		}
	}
}

// commandsOf returns the commands that an argument names, itself or by its option command.
func (w *flow) commandsOf(c *call, i int) facts {
	names := w.argument(c, i)
	for _, o := range w.optionsIn(names, c.in.tree, c.expr) {
		if o.name == "command" {
			names = names.or(o.values)
		}
	}
	return names
}

func putInto(places, values facts) {
	for _, place := range places {
		if place.kind == tableKind {
			place.shape.put(values)
		}
	}
}

// rowsOf returns the rows of the collections whose method is called.
func (w *flow) rowsOf(c *call) (rows facts) {
	for _, f := range w.argument(c, 0) {
		if number, ok := w.vm.Collection(f.value); ok {
			rows = rows.or(tableOf(w.copyOfRow(number, c.expr)))
		} else {
			rows = rows.or(anything)
		}
	}
	return rows
}

// returned returns the result i of a call.
func (w *flow) returned(c *call, i int) (values facts) {
	switch {
	case c.builtin != nil:
		return w.returnedByBuiltIn(c, i)
	case c.callee == nil:
		return anything
	}
	for _, node := range c.callee.nodes {
		if s, ok := node.(*ast.ReturnStmt); ok && len(s.Exprs) > 0 {
			from := sourceOf(s.Exprs, i, nil)
			values = values.or(w.resultOf(c.callee, from.expr, from.result))
		}
	}
	if i == 0 && c.in != nil {
		return w.annotate(values, w.signatureOf(c.callee).result, site{node: c.expr})
	}
	return values
}

// textFunctions has the built-in functions whose first result is a string, or nil.
var textFunctions = []string{
	"cjson.encode", "ctx.user", "json.encode", "msgpack.pack", "random:bytes", "random:token",
	"service:call", "service:request", "sha1", "string.char", "string.format", "string.gsub",
	"string.lower", "string.rep", "string.reverse", "string.sub", "string.upper", "table.concat",
	"timer.at", "tostring", "type",
}

// scalarFunctions has the built-in functions that return at most a number or a boolean.
var scalarFunctions = []string{
	"ctx.index", "ctx.now", "ctx.time", "error", "fail", "map:count", "map:has", "map:len",
	"math.floor", "math.max", "math.min", "tonumber",
}

func (w *flow) returnedByBuiltIn(c *call, i int) (values facts) {
	switch name := c.name(); {
	case slices.Contains(scalarFunctions, name), name == "pcall" && i == 0:
		return nil
	case name == "pcall":
		for _, inner := range c.inner {
			values = values.or(w.returned(inner, i-1))
		}
		if i == 1 {
			values = values.or(facts{{kind: caughtKind, catch: c}})
		}
		return values
	case i == 1 && (name == "map:first" || name == "map:last" || name == "map:at"):
		return w.rowsOf(c)
	case i > 0:
	case name == "map:get", name == "value:get":
		return w.rowsOf(c)
	case name == "map:range", name == "map:page", name == "map:scan":
		return w.listOfRows(c)
	case name == "table.remove":
		return w.partsOf(w.argument(c, 0), anyKey)
	case name == "map:of", name == "assert":
		return w.argument(c, 0)
	case slices.Contains(textFunctions, name):
		return anyText
	case c.builtin.Library != nil:
		return returnedByLibrary(c.builtin)
	}
	return anything
}

func returnedByLibrary(g *language.Signature) facts {
	if _, isText := g.Library.Result.(string); isText {
		return anyText
	}
	if sample, ok := g.Library.Result.(map[string]any); ok && g.Name == "time.date" {
		return tableOf(&shape{what: "the result of time.date", sample: sample})
	}
	return anything
}
