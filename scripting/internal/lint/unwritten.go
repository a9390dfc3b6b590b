package lint

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// The rules of this file compare a name with what the script itself writes. They need a near name
// too, because a table may have more than a flow shows.
const unwrittenField = "unwritten-field"

// writtenInstead returns the field of a place that a name is probably a slip for, or an empty
// string.
func (w *flow) writtenInstead(c *contents, name string) string {
	if c.isOpen || c.hasComputed || c.names[name] || w.assigned[name] {
		return ""
	}
	return misspelled(name, sortedKeys(c.names))
}

// checkWritten judges a field of a table that the script has made or stored. The rows of an earlier
// version may have other fields, which a script tests for or migrates.
func (c *fieldChecker) checkWritten(a access, s *shape) {
	all := s.resolve()
	near := c.writtenInstead(all, a.name)
	mayBeAbsent := c.optional[a.name] && !all.isStored
	mayBeOld := all.isStored && c.Version > 1 && (c.optional[a.name] || c.upgrades != nil)
	if near == "" || mayBeAbsent || mayBeOld {
		c.accept(a.claim)
		return
	}
	c.reject(a.claim, unwrittenField, "the script never sets the field '%s' of %s, but it sets '%s'",
		a.name, describe(a.object), near)
}

// checkRowValues compares the fields of indexes, and the strings that are compared with stored
// ones, with what the script stores.
func (w *flow) checkRowValues() {
	for number, c := range w.Collections {
		if w.rowType(number, "", "").isRecord() { // see checkIndexedFields
			continue
		}
		for _, name := range sortingFields(c) {
			if near := w.writtenInstead(w.rows[number].resolve(), name); near != "" {
				w.warnAt(c, unwrittenField, "'%s' is sorted by the field '%s', which the script never "+
					"sets; it sets '%s'", c.Name, name, near)
			}
		}
	}
	for _, f := range w.frames {
		for _, node := range f.nodes {
			test, ok := node.(*ast.RelationalOpExpr)
			if ok && (test.Operator == "==" || test.Operator == "~=") {
				w.checkCompared(f, test.Lhs, test.Rhs)
				w.checkCompared(f, test.Rhs, test.Lhs)
			}
		}
	}
}

// sortingFields returns the fields of the order and the indexes of a map.
func sortingFields(c script.Collection) (names []string) {
	if c.Order != "" && c.Order != "value" {
		names = append(names, c.Order)
	}
	for _, x := range c.Indexes {
		names = append(names, x.Fields...)
	}
	return names
}

// warnAt warns in the line that declares a collection.
func (w *flow) warnAt(c script.Collection, warning, format string, args ...any) {
	file, rest, _ := strings.Cut(c.Place, ":")
	line, _ := strconv.Atoi(strings.Trim(rest, ": "))
	w.warnings = append(w.warnings,
		bundle.Warn(warning, w.treeOf(file).file, line, fmt.Sprintf(format, args...)))
}

// typeNames has the results of the function type in Lua 5.1.
var typeNames = []string{
	"boolean", "function", "nil", "number", "string", "table", "thread", "userdata",
}

// checkCompared judges the literals that a field, or the type of a value, is compared with.
func (w *flow) checkCompared(f *frame, field, other ast.Expr) {
	if f.callOf(f.valueOf(field), "type") != nil && is[*ast.StringExpr](other) &&
		w.vm.IsPredefined("type") {
		w.choose(claim{f.tree, other, textOf(other)}, typeNames, undefinedName,
			"type never returns '%s'", textOf(other))
	}
	if w.Version > 1 { // an earlier one may have stored other strings
		return
	}
	for _, text := range w.valueOf(f, other) {
		if !text.isLiteral() {
			continue
		}
		claim := claimOf(text, f.tree, other)
		claim.name = "==" // the literal may also be a name, which has its own verdict
		for _, place := range w.valueOf(f, field) {
			if near := storedInstead(place, text.value.Text()); near != "" {
				w.reject(claim, unwrittenField, "the script never sets %s to '%s', but it sets it to '%s'",
					describe(field), text.value.Text(), near)
			} else {
				w.accept(claim)
			}
		}
	}
}

// storedInstead returns the string of a stored field that a text is probably a slip for, or an
// empty string.
func storedInstead(place fact, text string) string {
	if place.kind != tableKind {
		return ""
	}
	c := place.shape.resolve()
	if !c.isStored || c.isOpen || c.hasAnyText || c.texts[text] {
		return ""
	}
	return misspelled(text, sortedKeys(c.texts))
}
