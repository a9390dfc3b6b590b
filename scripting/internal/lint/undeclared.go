package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

// The rules of this file and of misfits.go compare the script with its declared types.
const (
	undeclaredField = "undeclared-field"
	undeclaredValue = "undeclared-value"
	missingField    = "missing-field"
)

const (
	// maxWork bounds the values that a typeChecker looks at. Beyond it, the rules are silent.
	maxWork = 2_000_000
	// nameWork is the work of keeping a name in a new union, or of measuring its distance to another.
	nameWork = 8
)

// typeChecker judges fields and strings by their declared types.
type typeChecker struct {
	*flow
	verdicts // replace those of the flow where they are warnings

	origins    map[*shape]*origins
	writes     map[*shape][]write // by origin
	expected   map[*shape][]*declared
	computed   map[*shape]bool // origins that may have fields of unknown names
	isDeclared map[claim]bool  // it is right by a type, even if the script never writes it
	blind      map[string]bool // the fields that are assigned in unknown tables

	isSet, isRemoved map[member]bool // it is given a value; it is given nil

	callers   map[*frame][]site
	stacks    map[*frame]map[*frame][]any
	seesOld   map[*frame]bool // it runs only for migrations
	writesOld map[*frame]bool // it runs only for flow.outdated
}

// member is a field of an origin.
type member struct {
	*shape
	name string
}

// checkDeclared applies the rules that need declared types.
func (w *flow) checkDeclared() {
	w.checkIndexedFields()
	c := &typeChecker{
		flow: w, verdicts: verdicts{}, origins: map[*shape]*origins{}, writes: map[*shape][]write{},
		expected: map[*shape][]*declared{}, computed: map[*shape]bool{}, blind: map[string]bool{},
		isDeclared: map[claim]bool{}, isSet: map[member]bool{}, isRemoved: map[member]bool{},
		stacks: map[*frame]map[*frame][]any{},
	}
	hasResult := func(f *frame) bool { return w.signatureOf(f).result != nil }
	if w.RowTypes == nil && len(w.annotated) == 0 && !w.hasText("keep_nulls") &&
		!slices.ContainsFunc(w.frames, hasResult) {
		return
	}
	c.callers = w.callersOf()
	c.seesOld = c.reachedOnly(w.upgrades)
	c.writesOld = c.reachedOnly(w.outdated)
	c.sortWrites()
	c.checkDemands()
	for _, f := range w.frames {
		if !c.seesOld[f] {
			c.checkUses(f)
		}
	}
	c.checkNulls()
	for claim, warning := range c.verdicts {
		old := w.verdicts[claim]
		isUnwritten := old != nil && bundle.NameOf(old) == unwrittenField
		if c.types.work <= maxWork && (warning != nil || isUnwritten && c.isDeclared[claim]) {
			w.verdicts[claim] = warning
		}
	}
}

// sortWrites finds the origins of the tables that the script writes to.
func (c *typeChecker) sortWrites() {
	for _, x := range c.allWrites {
		o := c.originsOf(x.tables)
		c.blind[x.name] = c.blind[x.name] || o.isUnknown || o.isExamined && o.list == nil
		for _, table := range o.list {
			c.writes[table.shape] = append(c.writes[table.shape], x)
			if is[*ast.NilExpr](x.value) {
				c.isRemoved[member{table.shape, x.name}] = true
			} else {
				c.isSet[member{table.shape, x.name}] = true
			}
		}
	}
	for _, s := range c.escaped {
		for _, table := range c.originsAt(s).list {
			c.computed[table.shape] = true
		}
	}
}

// checkUses judges the fields that a frame reads, and the strings that it looks for.
func (c *typeChecker) checkUses(f *frame) {
	for _, node := range f.nodes {
		if a, ok := f.accessOf(node); ok && a.name != "" && !a.isCalled {
			c.checkRead(a, c.originsOf(c.valueOf(f, a.object)))
		}
		if e, ok := node.(*ast.RelationalOpExpr); ok && (e.Operator == "==" || e.Operator == "~=") {
			c.checkEqual(f, e.Lhs, e.Rhs)
			c.checkEqual(f, e.Rhs, e.Lhs)
		}
	}
	for _, call := range f.calls {
		if call.builtin != nil && slices.Contains(call.builtin.Options, "prefix") {
			c.checkPrefix(call)
		}
	}
}

func (c *typeChecker) checkRead(a access, o origins) {
	if o.isUnknown {
		c.accept(a.claim)
	}
	for _, table := range o.list {
		types := c.expected[table.shape]
		if table.is != nil {
			types = []*declared{table.is}
		}
		if c.isSet[member{table.shape, a.name}] || table.is == nil && c.computed[table.shape] {
			c.accept(a.claim)
		}
		isSure := !o.isExamined && !c.computed[table.shape] && !c.blind[a.name]
		for _, d := range types {
			c.judgeField(a.claim, d, table.isRow, isSure)
		}
	}
}

// judgeField judges the name of a field. Unless the rule isSure that the table has only the fields
// of the type, a wrong name must be a slip. A table that is no row may be of a child class.
func (c *typeChecker) judgeField(name claim, d *declared, isRow, isSure bool) {
	switch {
	case slices.Contains(d.fields, name.name):
		c.accept(name)
		c.isDeclared[name] = true
	case d.hasAnyField, !isRow && c.types.inherited[name.name]:
		c.accept(name)
	case d.isRecord() && c.types.affords(len(d.fields)) && (isSure || isSlip(name.name, d.fields)):
		c.choose(name, d.fields, undeclaredField, "%s has no field '%s'", d.name, name.name)
	}
}

// judgeText judges a string for a place with a name, as judgeField does a field.
func (c *typeChecker) judgeText(text claim, value, place string, d *declared, isSure bool) {
	switch {
	case d.hasAnyText:
		c.accept(text)
	case slices.Contains(d.literals, value):
		c.accept(text)
		c.isDeclared[text] = true
	case d.isChoice() && c.types.affords(len(d.literals)) && (isSure || isSlip(value, d.literals)):
		c.reject(text, undeclaredValue, "the type of %s has no value '%s'%s", place, value,
			advice(value, d.literals))
	}
}

// checkEqual judges the strings that a value is compared with.
func (c *typeChecker) checkEqual(f *frame, value, other ast.Expr) {
	for _, text := range c.originsOf(c.valueOf(f, other)).texts {
		if !text.isLiteral() {
			continue
		}
		o, claim := c.originsOf(c.valueOf(f, value)), claimOf(text, f.tree, other)
		claim.name = "==" // as in checkCompared
		isSet := func(t fact) bool { return !t.isLiteral() || t.value.Text() == text.value.Text() }
		if o.isUnknown || slices.ContainsFunc(o.texts, isSet) {
			c.accept(claim)
		}
		for _, place := range o.list {
			if place.is != nil {
				c.judgeText(claim, text.value.Text(), describe(value), place.is, text.node == other)
			}
		}
	}
}

// checkPrefix judges the strings in the option prefix by the fields of the index.
func (c *typeChecker) checkPrefix(call *call) {
	options, maps := call.in.valueOf(call.arg(call.builtin.OptionsAt)), c.argument(call, 0)
	prefix, ok := fieldOf(options, "prefix").(*ast.TableExpr)
	if !ok || len(maps) != 1 || call.in.spans[prefix].within != call.in.expr {
		return
	}
	number, ok := c.vm.Collection(maps[0].value)
	if !ok || c.rowType(number, "", "") == nil {
		return
	}
	for _, index := range c.Collections[number].Indexes {
		if index.Name != textOf(fieldOf(options, "by")) {
			continue
		}
		for i, field := range prefix.Fields[:min(len(prefix.Fields), len(index.Fields))] {
			d := c.types.part(c.rowType(number, "", ""), index.Fields[i])
			if d != nil && index.Each == i+1 {
				d = c.types.part(d, element)
			}
			for _, text := range c.originsOf(c.valueOf(call.in, field.Value)).texts {
				if claim := claimOf(text, call.in.tree, field.Value); d != nil && text.isLiteral() {
					c.judgeText(claim, claim.name, index.Fields[i], d, text.node == field.Value)
				}
			}
		}
	}
}

// checkIndexedFields looks for indexes and orders by fields that the type of the rows lacks.
func (w *flow) checkIndexedFields() {
	for number, c := range w.Collections {
		d := w.rowType(number, "", "")
		for _, name := range sortingFields(c) {
			if d.isRecord() && !slices.Contains(d.fields, name) {
				w.warnAt(c, undeclaredField, "'%s' is sorted by the field '%s', which %s lacks%s", c.Name,
					name, d.name, advice(name, d.fields))
			}
		}
	}
}

// isSlip reports whether a name is a slip for one of some others. Names that differ only in their
// first or last letter are often meant, as item and items are.
func isSlip(name string, names []string) bool {
	near := misspelled(name, names)
	if near == "" || name == "" {
		return false
	}
	n := max(len(name), len(near)) - 1
	return !strings.HasPrefix(name+" ", (near + " ")[:min(n, len(near)+1)]) && name[1:] != near[1:]
}
