package lint

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

const misplacedOption = "misplaced-option"

// checkCalls judges the arguments of built-in functions, and the responses of routes.
func (w *flow) checkCalls() {
	w.checkCounts()
	topics := w.topics()
	for _, f := range w.frames {
		for _, c := range f.calls {
			if w.Rules.WrittenNils {
				w.checkNils(c)
			}
			if c.builtin == nil {
				continue
			}
			switch c.name() {
			case "timer.at":
				w.checkCommand(c, 1, slices.Concat(sortedKeys(w.Commands), sortedKeys(w.Internal)),
					"timer.at: there is no command '%s'")
			case "service:call", "service:request":
				w.checkCommand(c, 2, sortedKeys(w.Internal), c.builtin.ShortName()+
					": internal has no function '%s'")
				w.checkDeadline(c)
			case "pairs", "ipairs", "next":
				w.checkIsTable(claim{f.tree, c.expr, c.name()}, w.argument(c, 0))
			case "wait":
				w.checkTopics(c, topics)
			}
			w.checkOptions(c)
			w.checkLibraryCall(c)
		}
		for _, node := range f.nodes {
			if length, ok := node.(*ast.UnaryLenOpExpr); ok {
				w.checkIsTable(claim{f.tree, length, "#"}, w.valueOf(f, length.Expr))
			}
		}
	}
	w.checkResponses()
}

// checkCounts looks for arguments that are ignored.
func (w *flow) checkCounts() {
	for _, f := range w.frames {
		for _, c := range f.calls {
			w.checkCount(c)
		}
	}
}

// firstSurplus returns the first argument from one on that is not nil in the text, or -1.
func (c *call) firstSurplus(from int) int {
	for i := from; i < len(c.args); i++ {
		if !is[*ast.NilExpr](c.args[i]) && !is[*ast.Comma3Expr](c.args[i]) {
			return i
		}
	}
	return -1
}

// checkCount looks for an argument that the function of a call does not use. A function that is
// passed around may get arguments that are meant for another, so a parameter counts as right.
func (w *flow) checkCount(c *call) {
	claim := claim{c.in.tree, c.expr, strconv.Itoa(len(c.args))} // what pcall calls has fewer
	g := c.builtin
	if g == nil || c.isPassedAround() {
		w.accept(claim)
		return
	}
	switch used := w.usedArguments(c); {
	case c.expr.Receiver != nil && !c.isProtected && w.isOfTable(c):
		w.reject(claim, language.IgnoredArgument, "call %s with a dot, not with a colon, which passes "+
			"its table as the first argument", g.Name)
	case g.IsMethod() && !c.isProtected && w.lacksObject(c):
		w.reject(claim, undefinedName, "%s is a method; call it with a colon", g.ShortName())
	case c.firstSurplus(used) < 0:
		w.accept(claim)
	case g.Library != nil:
		w.reject(claim, language.IgnoredArgument, "%s fails if it is given more than %s", g.Name,
			Counted(used, "argument"))
	case g.Name == "string.format":
		w.reject(claim, language.IgnoredArgument, "string.format ignores argument %d; its format has %s",
			c.firstSurplus(used)+1, Counted(used-1, "directive"))
	default:
		w.reject(claim, language.IgnoredArgument, "%s", g.Ignoring(c.firstSurplus(used)))
	}
	if c.mayBeGeneric() || g.Most == 0 && c.expr.Receiver != nil && len(c.args) == 1 { // ctx:now()
		w.doubt(claim)
	}
}

// mayBeGeneric reports whether a call reaches its built-in function by another name, as code does
// that calls whatever function it is given.
func (c *call) mayBeGeneric() bool {
	function := c.expr.Func
	if c.isProtected {
		function = argument(c.expr, 0)
	}
	name := c.expr.Method
	switch e := c.in.original(function).(type) {
	case *ast.AttrGetExpr:
		name = textOf(e.Key)
	case *ast.IdentExpr:
		name = c.in.global(e)
	}
	return !strings.HasSuffix("."+strings.ReplaceAll(c.name(), ":", "."), "."+name)
}

// isOfTable reports whether the first argument of a call is the built-in table or the library that
// has its function.
func (w *flow) isOfTable(c *call) bool {
	name, _, _ := strings.Cut(c.name(), ".")
	first := w.argument(c, 0)
	return len(first) == 1 && first[0].value.Table() != nil &&
		(first[0].value == w.vm.Global(name) || w.vm.Library(first[0].value) != "")
}

// lacksObject reports whether a call is like m.get(key), where m:get(key) is meant.
func (w *flow) lacksObject(c *call) bool {
	get, ok := c.expr.Func.(*ast.AttrGetExpr)
	if !ok || len(c.args) != len(c.expr.Args) || textOf(get.Key) != c.builtin.ShortName() {
		return false
	}
	objects := w.valueOf(c.in, get.Object)
	return len(objects) > 0 && objects[0].value.Object() != nil && !w.argument(c, 0).has(loadedKind)
}

// isPassedAround reports whether the function of a call is a variable of another function.
func (c *call) isPassedAround() bool {
	function := c.expr.Func
	if c.isProtected {
		function = argument(c.expr, 0)
	}
	v := c.in.variableOf(function)
	return v != nil && v.owner != nil && v.value == nil
}

// usedArguments returns how many arguments of a call its built-in function uses.
func (w *flow) usedArguments(c *call) int {
	g := c.builtin
	switch options := c.arg(g.OptionsAt); {
	case g.Library != nil:
		return g.Library.Most
	case g.Name == "string.format":
		if format := w.argument(c, 0); len(format) == 1 && format[0].isLiteral() {
			return 1 + strings.Count(strings.ReplaceAll(format[0].value.Text(), "%%", ""), "%")
		}
	case len(g.Options) == 0, g.Name == "service:call":
	case g.Parameters[g.OptionsAt] != "options": // the table stands for the other arguments
		if is[*ast.TableExpr](c.in.valueOf(options)) {
			return g.OptionsAt + 1
		}
	case is[ast.ConstExpr](options) && !is[*ast.NilExpr](options):
		return g.OptionsAt
	}
	return g.Most
}

// checkCommand judges the name of a timer's command or of a callback.
func (w *flow) checkCommand(c *call, i int, names []string, problem string) {
	for _, name := range w.commandsOf(c, i).names() {
		w.choose(claimOf(name, c.in.tree, c.expr), names, undefinedName, problem, name.value.Text())
	}
}

// checkDeadline looks for the option within in an argument of call or request that takes none.
func (w *flow) checkDeadline(c *call) {
	first, form := 3, `call(body, { command = "name", within = ms })`
	if c.name() == "service:request" {
		first, form = 2, `request({ within = ms, ... }, "name")`
	}
	for i := first; i < len(c.args); i++ {
		table, ok := c.in.valueOf(c.args[i]).(*ast.TableExpr)
		switch claim := (claim{c.in.tree, c.args[i], "misplaced"}); {
		case !ok:
		case i == 2:
			w.reject(claim, misplacedOption, "request fails with a table as its command; write %s", form)
		case len(table.Fields) == 1 && fieldOf(table, "within") != nil:
			w.reject(claim, misplacedOption, "this table is passed on to the internal command, so it "+
				"sets no deadline; write %s", form)
		}
	}
}

// checkIsTable looks for a collection as the operand of what claim names, which needs a table.
func (w *flow) checkIsTable(claim claim, operands facts) {
	for _, f := range operands {
		o := f.value.Object()
		if _, ok := w.vm.Collection(f.value); !ok || o == nil {
			w.accept(claim)
			continue
		}
		hint := o.Hints.Pairs
		if claim.name == "#" {
			hint = o.Hints.Length
		}
		w.reject(claim, "not-a-table", "%s fails on %s, which is not a table; %s", claim.name, o.Name,
			cmp.Or(hint, "use its methods"))
	}
}

// option is a field of a table that is an argument.
type option struct {
	claim
	values facts
}

// optionsIn returns the named fields of the tables that an expression may be.
func (w *flow) optionsIn(tables facts, t *tree, use any) (all []option) {
	for _, f := range tables {
		if f.kind == loadedKind && f.value.Table() != nil {
			for _, name := range keysOf(f.value.Table()) {
				all = append(all, option{claim{t, use, name}, factsOf(f.value.Table().Field(name))})
			}
		}
		if f.kind != tableKind || f.shape.isStored || f.shape.shared != nil || f.shape.parent != nil {
			continue
		}
		for _, x := range f.shape.writes {
			isRemoval := func(y write) bool { return y.name == x.name && is[*ast.NilExpr](y.value) }
			if !slices.ContainsFunc(f.shape.writes, isRemoval) {
				all = append(all, option{claim{x.in.tree, x.key, x.name}, w.valueOf(x.in, x.value)})
			}
		}
	}
	return all
}

// checkOptions judges the options of a call, and those of their values that are names.
func (w *flow) checkOptions(c *call) {
	g := c.builtin
	if len(g.Options) == 0 {
		return
	}
	for _, o := range w.optionsIn(w.argument(c, g.OptionsAt), c.in.tree, c.expr) {
		w.choose(o.claim, g.Options, language.UnknownOption, "%s has no option '%s'", g.ShortName(),
			o.name)
		if c.in.parent(o.node) != c.arg(g.OptionsAt) { // the table may serve something else too
			w.doubt(o.claim)
		}
		for _, text := range o.values.names() {
			claim := claimOf(text, c.in.tree, c.expr)
			if names := language.OptionValues(o.name); names != nil {
				w.choose(claim, names, undefinedName, "%s: %s cannot be '%s'", g.ShortName(), o.name,
					claim.name)
			} else if o.name == "by" {
				w.checkOrder(claim, w.argument(c, 0))
			}
		}
	}
}

func (w *flow) checkOrder(by claim, maps facts) {
	for _, m := range maps {
		if number, ok := w.vm.Collection(m.value); ok {
			w.choose(by, w.vm.Orders(number), undefinedName, "the map '%s' has no index '%s'",
				w.Collections[number].Name, by.name)
		} else {
			w.accept(by)
		}
	}
}

// checkLibraryCall judges the names in the arguments of a function of a built-in library.
func (w *flow) checkLibraryCall(c *call) {
	if c.builtin.Library == nil {
		return
	}
	judge := func(claim claim, choice libraries.Choice, warning string) {
		if choice.MayGrow && misspelled(claim.name, choice.Names) == "" {
			w.accept(claim)
			return
		}
		w.choose(claim, choice.Names, warning, "%s knows no %s '%s'", c.name(), choice.What, claim.name)
	}
	for i := range c.args {
		if choice, ok := c.builtin.Library.Choices[i]; ok {
			for _, text := range w.argument(c, i).names() {
				judge(claimOf(text, c.in.tree, c.expr), choice, undefinedName)
			}
		}
		if choice, ok := c.builtin.Library.Fields[i]; ok {
			for _, o := range w.optionsIn(w.argument(c, i), c.in.tree, c.expr) {
				judge(o.claim, choice, language.UnknownOption)
				w.doubt(o.claim)
			}
		}
	}
}

// topics returns the topics that the script emits, or nil if one is not known.
func (w *flow) topics() (names []string) {
	for _, f := range w.frames {
		for _, c := range f.calls {
			if c.name() != "emit" {
				continue
			}
			for _, topic := range w.argument(c, 0) {
				if !topic.isLiteral() {
					return nil
				}
				names = append(names, topic.value.Text())
			}
		}
	}
	return names
}

// checkTopics looks for a wait on a topic that is nearly one that the script emits.
func (w *flow) checkTopics(c *call, topics []string) {
	list, ok := c.in.valueOf(c.arg(0)).(*ast.TableExpr)
	if !ok {
		return
	}
	for _, field := range list.Fields {
		if name := textOf(c.in.valueOf(field.Value)); misspelled(name, topics) != "" {
			w.choose(claim{c.in.tree, field.Value, name}, topics, undefinedName,
				"wait: the script emits no topic '%s'", name)
		}
	}
}

// checkResponses judges the fields of the tables that routes return.
func (w *flow) checkResponses() {
	for _, pattern := range sortedKeys(w.Routes.ByPattern) {
		route, _ := w.closureOf(fact{value: w.vm.Function(script.Route, pattern)})
		for _, f := range w.byOwner[route] {
			if !f.isEntry {
				continue
			}
			for _, o := range w.optionsIn(w.returned(&call{callee: f}, 0), f.tree, f.expr) {
				w.choose(o.claim, language.ResponseFields[:], language.UnknownOption,
					"a response has no field '%s'", o.name)
				w.doubt(o.claim)
			}
		}
	}
}

// checkNewArguments looks for arguments that an earlier version of the language has ignored.
func (w *flow) checkNewArguments(earlier lua.Rules) {
	for _, f := range w.frames {
		for _, c := range f.calls {
			if c.builtin == nil {
				continue
			}
			old := language.SignatureIn(c.builtin, earlier)
			if old == nil {
				continue
			}
			if i := c.firstSurplus(old.Most); i >= 0 && i < w.usedArguments(c) {
				w.reject(claim{f.tree, c.expr, ""}, "new-argument", "%s has ignored an argument of this "+
					"call so far, and uses it in the new version of the language; remove it to keep the result",
					old.ShortName())
			}
		}
	}
}
