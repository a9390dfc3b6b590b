package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file brings the declared types into a flow: those of rows, parameters, results and locals.

var typeComment = quote.Pattern(`(?:^|\s)---\s*@type\s+(.*)`)

// signature has the types in the comment of a function. Those that no rule can use are nil.
type signature struct {
	texts      []string // the types of the parameters, as they are written
	parameters []*declared
	result     *declared
}

// demand is a place where some values must have a type.
type demand struct {
	site
	values facts
	want   *declared // nil: they are stored in a collection without a type
	isRow  bool
}

// site is a node in a frame.
type site struct {
	in   *frame
	node any
}

// annotation is a type that the values at a site have. That of a result holds in all frames.
type annotation struct {
	site
	is *declared
}

// usable returns the type in a text if it has fields, elements or literals, or else nil.
func (c *checker) usable(text string) *declared {
	if text == "" {
		return nil
	}
	d := c.types.parse(text)
	if d.isChoice() || len(d.tables) > 1 || len(d.tables) == 1 && d.tables[0].Basic == "" {
		return d
	}
	return nil
}

// signatureOf returns the signature of the function of a frame.
func (w *flow) signatureOf(f *frame) signature {
	g, ok := w.signatures[f.expr]
	if ok || f.expr == nil {
		return g
	}
	fn := core.Function{Line: f.expr.Line(), Parameters: f.expr.ParList.Names}
	if len(f.functions[fn.Line]) == 1 && strings.Contains(string(f.lineAbove(f.expr)), "--") {
		f.comments.AnnotateWith(w.types.all.Names, &fn) // checkTypes reports the problems
	}
	for _, a := range fn.Annotations {
		g.parameters, g.texts = append(g.parameters, w.usable(a.Type)), append(g.texts, a.Type)
	}
	g.result = w.usable(fn.Result.Type)
	w.signatures[f.expr] = g
	return g
}

// typeOfParameter returns the type of parameter i, not counting self, or nil.
func (w *flow) typeOfParameter(f *frame, i int) *declared {
	if g := w.signatureOf(f); i >= 0 && i < len(g.parameters) {
		return g.parameters[i]
	}
	return nil
}

// typeOfLocal returns the type in the ---@type of a local that has its own statement, or nil.
func (w *flow) typeOfLocal(t *tree, v *variable) *declared {
	s, ok := t.parent(v.value).(*ast.LocalAssignStmt)
	if !ok || len(s.Names) != 1 || s.Line() < 1 || s.Line() > len(t.comments) {
		return nil
	}
	line := t.comments[s.Line()-1]
	if !strings.HasPrefix(strings.TrimSpace(line), "local "+v.name) {
		return nil
	}
	found := typeComment().FindStringSubmatch(line)
	above := strings.TrimSpace(string(t.lineAbove(s)))
	if found == nil && strings.HasPrefix(above, "--") {
		found = typeComment().FindStringSubmatch(above)
	}
	if found == nil {
		return nil
	}
	return w.usable(found[1])
}

// annotate returns the values at a site, with a value of its declared type in place of the unknown
// ones. d may be nil.
func (w *flow) annotate(values facts, d *declared, at site) facts {
	if d == nil {
		return values
	}
	s := w.annotated[annotation{at, d}]
	if s == nil {
		s = &shape{isOpen: true, declared: d}
		w.annotated[annotation{at, d}] = s
	}
	values = slices.Clone(values.without(unknownKind))
	for i, f := range values {
		values[i].isAnnotated = f.kind == tableKind && f.shape.parent != nil
	}
	return tableOf(s).or(values)
}

// rowType returns the declared type of the rows of a collection, between two texts, or nil.
func (c *checker) rowType(number int, before, after string) *declared {
	if t := c.RowType(number); t != nil && c.usable(t.Declared.String()) != nil {
		return c.types.parse(before + t.Declared.String() + after)
	}
	return nil
}

// copyOfRow returns a row of a collection that a call reads. With a declared type, each call gets
// its own shape, since a field may be added to a copy that is not stored again.
func (w *flow) copyOfRow(number int, at *ast.FuncCallExpr) *shape {
	d := w.rowType(number, "", "")
	if d == nil {
		return w.rows[number]
	}
	key := rowCopy{at, number}
	if w.copies[key] == nil {
		w.copies[key] = w.rows[number].share(&shape{declared: d, isRow: true})
	}
	return w.copies[key]
}

type rowCopy struct {
	call   *ast.FuncCallExpr
	number int
}

// listOfRows returns the result of range, page or scan.
func (w *flow) listOfRows(c *call) facts {
	list := new(shape)
	list.field(element).field(element).put(w.rowsOf(c))
	if maps := w.argument(c, 0); len(maps) == 1 {
		if number, ok := w.vm.Collection(maps[0].value); ok {
			list.declared, list.isRow = w.rowType(number, "[any, ", "][]"), true
		}
	}
	list.field(element).field(element).values = nil // the type tells the key from the row
	return tableOf(list)
}

// storeRows records that a call stores some values in the collections whose method it is.
func (w *flow) storeRows(c *call, values facts) {
	for _, m := range w.argument(c, 0) {
		d := demand{site: site{c.in, c.expr}, values: values, isRow: true}
		if number, ok := w.vm.Collection(m.value); ok {
			d.want = w.rowType(number, "", "")
		}
		w.demands = append(w.demands, d)
	}
}

// storeInitial records the second argument of state.value.
func (w *flow) storeInitial(c *call) {
	for number, collection := range w.Collections {
		if collection.Name == textOf(c.arg(0)) {
			w.demands = append(w.demands,
				demand{site{c.in, c.expr}, w.argument(c, 1), w.rowType(number, "", ""), true})
		}
	}
}

// demandsOf returns what the annotations ask of the arguments, results and locals in a frame.
func (w *flow) demandsOf(f *frame) (all []demand) {
	add := func(node any, values facts, want *declared) {
		if want != nil {
			all = append(all, demand{site: site{f, node}, values: values, want: want})
		}
	}
	for _, c := range f.calls {
		if c.callee == nil {
			continue
		}
		self := c.callee.parameters() - len(c.callee.params[c.callee.expr])
		for i := self; i < len(c.args); i++ {
			add(c.expr, w.argument(c, i), w.typeOfParameter(c.callee, i-self))
		}
	}
	for _, node := range f.nodes {
		if s, ok := node.(*ast.ReturnStmt); ok && len(s.Exprs) > 0 && w.signatureOf(f).result != nil {
			add(s, w.valueOf(f, s.Exprs[0]), w.signatureOf(f).result)
		}
	}
	return all
}
