package lint

import (
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// fitting is a demand, or a part of one, that is being judged.
type fitting struct {
	demand
	place  string // for messages
	isSure bool   // the values get to the site, and must have the type there
	seen   map[fitted]bool
	depth  int // of the tables around the values
}

type fitted struct {
	*shape
	want *declared
}

// checkDemands judges what the script writes: by the types of the places that it goes to, and then
// by those of the tables that it is written to.
func (c *typeChecker) checkDemands() {
	demands := c.demands
	for _, f := range c.frames {
		demands = append(demands, c.demandsOf(f)...)
	}
	for _, d := range demands {
		if d.want == nil {
			d.want = c.types.parse("any")
		}
		if !c.writesOld[d.in] { // it writes the rows of an earlier version
			c.fit(fitting{d, "this value", true, map[fitted]bool{}, 0})
		}
	}
	seen := map[fitted]bool{}
	for _, x := range c.allWrites {
		o := c.originsOf(x.tables)
		for _, table := range o.list {
			if table.is != nil && !o.isUnknown && !c.writesOld[x.in] {
				f := fitting{demand: demand{want: table.is, isRow: table.isRow}, seen: seen}
				c.fitWrite(f, table, x)
			}
		}
	}
	for _, f := range c.frames {
		for _, node := range f.nodes {
			if either, ok := node.(*ast.LogicalOpExpr); ok && is[*ast.TableExpr](either.Rhs) &&
				either.Operator == "or" && !c.seesOld[f] {
				c.fitDefault(f, either)
			}
		}
	}
}

// fitDefault judges the constructor in row or { … }, which may have only some of the fields.
func (c *typeChecker) fitDefault(f *frame, either *ast.LogicalOpExpr) {
	for _, table := range c.originsOf(c.valueOf(f, either.Lhs)).list {
		if table.is != nil {
			d := demand{values: c.valueOf(f, either.Rhs), want: table.is, isRow: table.isRow}
			c.fit(fitting{demand: d, seen: map[fitted]bool{}})
		}
	}
}

// fit judges the values of a fitting.
func (c *typeChecker) fit(f fitting) {
	f.depth++
	if f.depth > maxDepth {
		return
	}
	o := c.originsOf(f.values)
	for _, text := range o.texts {
		if text.isLiteral() && (text.node != nil || f.in != nil) {
			var t *tree
			if f.in != nil {
				t = f.in.tree
			}
			isSure := f.isSure && !text.mayBeFiltered && slices.Contains(f.values, text)
			c.judgeText(claimOf(text, t, f.node), text.value.Text(), f.place, f.want, isSure)
		}
	}
	for _, table := range o.list {
		if f.seen[fitted{table.shape, f.want}] || c.types.work > maxWork {
			continue
		}
		f.seen[fitted{table.shape, f.want}] = true
		one := f
		if table.is == nil {
			one.isSure = f.isSure && c.surelyArrives(table, o) && !c.isAssignedAfter(table, f.site)
			c.fitConstructor(one, table)
		}
		for _, x := range c.writes[table.shape] {
			c.fitWrite(one, table, x)
		}
		if table.is != nil {
			c.fitParts(one, table)
		}
	}
}

// surelyArrives reports whether a constructor gets to a place with some origins. One of several may
// be replaced before, or kept away by a test, unless it is a default or an item of a list.
func (c *typeChecker) surelyArrives(table origin, among origins) bool {
	others := slices.ContainsFunc(among.list, func(o origin) bool { return o != table && o.is == nil })
	switch table.made.in.parent(table.made.node).(type) {
	case *ast.LogicalOpExpr:
		return len(c.writes[table.shape]) > 0
	case *ast.TableExpr:
		return true
	}
	isRead := slices.ContainsFunc(among.list, func(o origin) bool { return o.isRow })
	isReplaced := isRead && is[*ast.LocalAssignStmt](table.made.in.parent(table.made.node))
	return !others && !isReplaced && !among.isUnknown && !among.isExamined
}

// isAssignedAfter reports whether a variable gets a constructor only after it was used at a site.
func (c *typeChecker) isAssignedAfter(table origin, use site) bool {
	made := table.made
	return use.in != nil && is[*ast.AssignStmt](made.in.parent(made.node)) &&
		c.precedes(use, site{made.in, made.node})
}

// fitParts judges what is written into the inner tables of a value that has a type.
func (c *typeChecker) fitParts(f fitting, table origin) {
	for _, key := range sortedKeys(table.fields) {
		c.types.work++
		inner := origin{table.fields[key], c.types.part(table.is, key), table.isRow}
		part := f
		part.want, part.depth = c.types.part(f.want, key), f.depth+1
		if inner.is == nil || part.want == nil || f.seen[fitted{inner.shape, part.want}] ||
			part.depth > maxDepth || c.types.work > maxWork {
			continue
		}
		f.seen[fitted{inner.shape, part.want}] = true
		for _, x := range c.writes[inner.shape] {
			c.fitWrite(part, inner, x)
		}
		c.fitParts(part, inner)
	}
}

// fitWrite judges the name and the values of a field of a table.
func (c *typeChecker) fitWrite(f fitting, table origin, x write) {
	c.types.work++
	if c.types.work > maxWork {
		return
	}
	name, isRemoved := claim{x.in.tree, x.key, x.name}, c.isRemoved[member{table.shape, x.name}]
	isOwn := x.node == table.made.node
	f.isSure = f.isSure && len(f.want.tables) > 0 &&
		(isOwn || f.want.name == "any" || c.precedes(x.site, f.site))
	switch {
	case !isNamed(x.name):
	case !is[*ast.NilExpr](x.value):
		if !isRemoved {
			c.judgeField(name, f.want, f.isRow, f.isSure && is[*ast.StringExpr](x.key))
		}
	case !c.seesOld[x.in] && !c.isSet[member{table.shape, x.name}] && table.is != nil:
		c.judgeField(name, table.is, table.isRow, table.isRow && is[*ast.StringExpr](x.key))
	}
	f.values, f.want = x.values, c.types.part(f.want, x.name)
	f.place = x.name
	if !isNamed(x.name) {
		f.place = "this element"
	}
	if f.want != nil {
		c.fit(f)
	}
}

// fitConstructor looks for required fields that a table of the script never gets.
func (c *typeChecker) fitConstructor(f fitting, table origin) {
	if len(f.want.fields) > 0 && !slices.Contains(c.expected[table.shape], f.want) {
		c.expected[table.shape] = append(c.expected[table.shape], f.want)
	}
	isSet := map[string]bool{}
	c.types.work += len(c.writes[table.shape])
	for _, x := range c.writes[table.shape] {
		isSet[x.name] = true
		if !slices.Contains(f.want.fields, x.name) && c.types.affords(len(f.want.fields)) {
			isSet[suggestion(x.name, f.want.fields)] = true // the name has its own warning
		}
	}
	missing := f.want.missing(func(name string) bool { return isSet[name] || c.blind[name] })
	switch claim := (claim{table.made.in.tree, table.made.node, missingField}); {
	case !f.isSure:
	case missing == nil || !f.want.isRecord() || c.computed[table.shape]:
		c.accept(claim)
	default:
		c.reject(claim, missingField, "this table lacks '%s', which %s requires",
			strings.Join(missing, "', '"), f.want.name)
	}
}
