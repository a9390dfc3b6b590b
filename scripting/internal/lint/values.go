package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// valueOf returns the first value of an expression of a frame. e may be nil.
func (w *flow) valueOf(f *frame, e ast.Expr) facts { return w.resultOf(f, e, 0) }

// resultOf returns the value i of an expression of a frame.
func (w *flow) resultOf(f *frame, e ast.Expr, i int) facts {
	switch e := e.(type) {
	case *ast.StringExpr:
		if i == 0 {
			return facts{{kind: textKind, value: lua.String(e.Value), node: e, in: f}}
		}
		return nil
	case nil, ast.ConstExpr, *ast.ArithmeticOpExpr, *ast.RelationalOpExpr, *ast.UnaryNotOpExpr,
		*ast.UnaryMinusOpExpr, *ast.UnaryLenOpExpr:
		return nil
	}
	if i > 0 && !isMulti(e) {
		return nil
	}
	values, ok := f.values[result{e, i}]
	if !ok && w.depth >= maxDepth && !is[*ast.TableExpr](e) {
		return anything
	}
	if !ok {
		f.values[result{e, i}] = anything // if it depends on itself
		w.depth++
		values = w.evaluate(f, e, i)
		w.depth--
		f.values[result{e, i}] = values
	}
	return values
}

// isMulti reports whether an expression may have several values.
func isMulti(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}

func (w *flow) evaluate(f *frame, e ast.Expr, i int) (values facts) {
	switch e := e.(type) {
	case *ast.IdentExpr:
		return w.nameOf(f, e)
	case *ast.AttrGetExpr:
		if number, ok := e.Key.(*ast.NumberExpr); ok {
			return w.partsOf(w.valueOf(f, e.Object), "["+number.Value+"]")
		}
		return w.index(w.valueOf(f, e.Object), w.valueOf(f, e.Key))
	case *ast.Comma3Expr:
		return f.args.at(f.parameters() + i)
	case *ast.TableExpr:
		return tableOf(&shape{made: site{f, e}})
	case *ast.FunctionExpr:
		return facts{{kind: functionKind, node: e, in: f}}
	case *ast.StringConcatOpExpr:
		if !w.hasText("__concat") {
			return anyText
		}
	case *ast.LogicalOpExpr:
		if e.Operator == "and" {
			return w.valueOf(f, e.Rhs)
		}
		return w.valueOf(f, e.Lhs).or(w.valueOf(f, e.Rhs))
	case *ast.FuncCallExpr:
		if f.callOf(e, "json.keep_nulls") != nil && i == 0 {
			return tableOf(&shape{isOpen: true, keepsNulls: true, values: w.valueOf(f, argument(e, 0))})
		}
		for _, c := range w.callsOf(f, e) {
			values = values.or(w.returned(c, i))
		}
		return values
	}
	return anything
}

// nameOf returns the value of a variable at one of its uses.
func (w *flow) nameOf(f *frame, use *ast.IdentExpr) facts {
	v := f.named[use]
	if v == nil {
		return loadedOrAnything(w.vm.Global(use.Value))
	}
	owner := f
	for owner.expr != v.owner {
		if owner.outer == nil {
			return loadedOrAnything(owner.captured[v.name])
		}
		owner = owner.outer
	}
	values, ok := owner.variables[v]
	if !ok {
		values = w.given(owner, v)
		owner.variables[v] = values
	}
	switch {
	case !values.has(caughtKind):
	case !f.maySeeError(use, v, values):
		return values.without(caughtKind)
	case f.isReturnedAsError(use):
		return slices.DeleteFunc(slices.Clone(values), func(f fact) bool { return f.kind != caughtKind })
	}
	return values
}

// loadedOrAnything is factsOf for a variable, which may have had a value while the script loaded.
func loadedOrAnything(v lua.Value) facts {
	if v.IsNil() {
		return anything
	}
	return factsOf(v)
}

// given returns all values that a variable of a frame gets.
func (w *flow) given(f *frame, v *variable) (values facts) {
	number := slices.Index(f.params[f.expr], v)
	isParameter, d := number >= 0 || v == f.selves[f.expr], w.typeOfParameter(f, number)
	if f.selves[f.expr] != nil {
		number++
	}
	if isParameter {
		values = w.annotate(f.args.at(number), d, site{f, v})
	} else if v.isLoop {
		values = w.iterated(f, v)
	}
	for _, s := range v.sources {
		if f.spans[s.expr].within != f.expr {
			values = values.or(anything)
		} else {
			values = values.or(w.resultOf(f, s.expr, s.result))
		}
	}
	if d := w.typeOfLocal(f.tree, v); d != nil {
		w.demands = append(w.demands,
			demand{site: site{f, f.parent(v.value)}, values: w.valueOf(f, v.value), want: d})
		values = w.annotate(values, d, site{f, v})
	}
	if len(v.sources) > 1 || v.isAssigned && isParameter {
		values = values.filtered()
	}
	if (isParameter || len(values) > 1) && slices.ContainsFunc(v.uses, f.isExamined) {
		if values = values.filtered(); slices.ContainsFunc(values, isSelectable) {
			values = values.or(tested)
		}
	}
	return values
}

// isSelectable reports whether a test can keep a value from code that it would be wrong for. Known
// texts have their own mark for that.
func isSelectable(f fact) bool { return !f.isLiteral() && f.kind != caughtKind }

// isExamined reports whether the script may branch on which value, other than nil, a use has.
func (t *tree) isExamined(use *ast.IdentExpr) bool {
	switch p := t.parent(use).(type) {
	case *ast.RelationalOpExpr:
		return !is[*ast.NilExpr](p.Lhs) && !is[*ast.NilExpr](p.Rhs)
	case *ast.FuncCallExpr:
		return t.callOf(p, "type") != nil || p.Receiver != use && t.isTested(p)
	case *ast.AttrGetExpr:
		return p.Key == use && t.isTested(p)
	}
	return false
}

// iterated returns the values of a variable of a loop.
func (w *flow) iterated(f *frame, v *variable) (values facts) {
	loop, ok := v.value.(*ast.FuncCallExpr)
	if !ok || v.result != 1 {
		return anything
	}
	for _, c := range w.callsOf(f, loop) {
		switch c.name() {
		case "ipairs":
			values = values.or(w.index(w.argument(c, 0), nil))
		case "pairs":
			values = values.or(w.partsOf(w.argument(c, 0), anyKey))
		case "map:pairs":
			values = values.or(w.rowsOf(c))
		default:
			return anything
		}
	}
	return values
}

// index returns the fields of some values. Without keys, the key is a number.
func (w *flow) index(objects, keys facts) (values facts) {
	if len(keys) == 0 {
		keys = anything
	}
	for _, o := range objects {
		for _, k := range keys {
			values = values.or(w.fieldOf(o, k))
		}
	}
	return values
}

// partsOf returns what some values have under a key that is no name.
func (w *flow) partsOf(objects facts, key string) (values facts) {
	for _, o := range objects {
		if o.kind == tableKind && o.shape.sample == nil {
			values = values.or(o.part(o.shape.child(key)))
		} else {
			values = values.or(w.fieldOf(o, fact{}))
		}
	}
	return values
}

func (w *flow) fieldOf(o, key fact) facts {
	name := element
	if key.isLiteral() {
		name = key.value.Text()
	}
	switch t := w.fieldsOf(o); {
	case o.standsForTest:
		return tested
	case o.kind == tableKind && o.shape.sample != nil:
		return w.sampledField(o.shape, name)
	case o.kind == tableKind:
		return o.part(o.shape.field(name)).or(o.shape.field(name).functions)
	case t != nil && name != element:
		v, _ := lookUp(t, name)
		return loadedOrAnything(v)
	}
	return anything
}

// inheritance returns a loaded table and those that __index leads to. isAll is false if a function
// may supply further fields.
func inheritance(t *lua.Table) (tables []*lua.Table, isAll bool) {
	for len(tables) < maxAliases {
		tables = append(tables, t)
		if t.Meta() == nil || t.Meta().Field("__index").IsNil() {
			return tables, true
		}
		if t = t.Meta().Field("__index").Table(); t == nil {
			break
		}
	}
	return tables, false
}

// lookUp returns a field of a loaded table, and whether that surely lacks it.
func lookUp(t *lua.Table, name string) (v lua.Value, isAbsent bool) {
	tables, isAll := inheritance(t)
	for _, t := range tables {
		if v := t.Field(name); !v.IsNil() {
			return v, false
		}
	}
	return v, isAll
}

// fieldsOf returns the loaded table in which the fields of a value are looked up, or nil.
func (w *flow) fieldsOf(f fact) *lua.Table {
	switch {
	case f.kind == textKind:
		return w.vm.Strings()
	case f.value.Object() != nil:
		return f.value.Object().Methods
	}
	return f.value.Table()
}

// sampledField returns a field of a table that a node has made.
func (w *flow) sampledField(s *shape, name string) facts {
	w.sampled[name] = true
	if w.replaced[name] {
		return anything
	}
	switch v := s.sample[name].(type) {
	case string:
		return anyText
	case map[string]any:
		s.field(name).sample, s.field(name).what = v, s.what+"."+name
		return tableOf(s.field(name))
	}
	return anything
}

// hasText reports whether a file of the script has a string, or a field with it as its name.
func (w *flow) hasText(text string) bool {
	return slices.ContainsFunc(w.trees, func(t *tree) bool { return t.texts[text] })
}
