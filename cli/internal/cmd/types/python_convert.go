package types

import (
	"cmp"
	_ "embed" // for the code that converts results
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Nodes send a tuple, and a table with the keys 1…n, as a list. A module whose results have such
// types gets a table of them, _TYPES, and code that converts a result by that table.

//go:embed convert.py.txt
var pythonConvert string

//go:embed streams.py.txt
var pythonStreams string

// pythonHelpers are the names in that code which a generated one could hide.
const pythonHelpers = "_TYPES _Converting _ConvertingStream _AsyncConvertingStream _timeout"

// pythonInstances has the classes of the values of each basic type.
var pythonInstances = map[string]string{
	"boolean": "[bool]", "integer": "[int]", "number": "[int, float]", "string": "[str, bytes]",
	"table": "[list, dict]",
}

// converter collects the types by which results are converted.
type converter struct {
	entries    map[string]string // of _TYPES, by the text of the type
	hasStreams bool
}

// nameOf returns the key of a result's type in _TYPES, or "" if its values need no conversion.
func (c *converter) nameOf(t *valuetype.Type) string {
	if !needsConversion(t, map[*valuetype.Type]bool{}) {
		return ""
	}
	if c.entries == nil {
		c.entries = map[string]string{}
		c.add(valuetype.OrAny("any"))
	}
	return c.add(t)
}

// add gives a type and its parts their entries, and returns its key.
func (c *converter) add(t *valuetype.Type) string {
	key := quoted(t.String())
	if _, ok := c.entries[key]; ok {
		return key
	}
	c.entries[key] = "" // the type may contain itself
	parts := t.Resolved()
	slices.SortStableFunc(parts, func(a, b *valuetype.Type) int {
		return cmp.Compare(rank(a.Shape()), rank(b.Shape()))
	})
	var forms []string
	for _, part := range parts {
		forms = append(forms, c.form(part.Shape()))
	}
	c.entries[key] = fmt.Sprintf("(%s, [%s])",
		pythonConstant(fmt.Sprint(needsConversion(t, map[*valuetype.Type]bool{}))),
		strings.Join(distinct(forms), ", "))
	return key
}

// rank orders the alternatives of a union, so that a list stays a list if the union allows that.
func rank(s valuetype.Shape) int {
	switch {
	case s.Element != nil && s.Key == nil:
		return 0
	case s.Tuple != nil:
		return 1
	}
	return 2
}

// form returns the kind and the parts of a type that is neither a union nor a name.
func (c *converter) form(s valuetype.Shape) string {
	var parts []string
	switch {
	case s.Literal != nil:
		return `("is", ` + quoted(*s.Literal) + ")"
	case s.Constant != "":
		return `("is", ` + pythonConstant(s.Constant) + ")"
	case s.Basic == "nil":
		return `("is", None)`
	case pythonInstances[s.Basic] != "":
		return `("instance", ` + pythonInstances[s.Basic] + ")"
	case s.Fields != nil:
		for _, f := range s.Fields {
			parts = append(parts, quoted(f.Name)+": "+c.add(f.Type))
		}
		return `("record", {` + strings.Join(parts, ", ") + "})"
	case s.Tuple != nil:
		for _, part := range s.Tuple {
			parts = append(parts, c.add(part))
		}
		return `("tuple", [` + strings.Join(parts, ", ") + "])"
	case isNumbered(s):
		return `("numbered", [` + c.add(s.Key) + ", " + c.add(s.Element) + "])"
	case s.Key != nil:
		return `("dict", [` + c.add(s.Key) + ", " + c.add(s.Element) + "])"
	case s.Element != nil:
		return `("list", ` + c.add(s.Element) + ")"
	}
	return `("any", None)`
}

// code returns _TYPES and the code that uses it, or "" if no result is converted.
func (c *converter) code(py *python) string {
	if c.entries == nil {
		return ""
	}
	for _, name := range []string{"Any", "Dict", "List", "Optional", "Tuple"} {
		py.use(name)
	}
	text := "\n\n#: For each type: whether its values are converted, and its alternatives.\n" +
		"_TYPES: Dict[str, Tuple[bool, List[Tuple[str, Any]]]] = {\n"
	for _, key := range slices.Sorted(maps.Keys(c.entries)) {
		text += tab + key + ": " + c.entries[key] + ",\n"
	}
	text += "}\n" + pythonConvert
	if c.hasStreams {
		text += pythonStreams
	}
	return text
}

// isNumbered reports whether a type is a dictionary that may have integer keys.
func isNumbered(s valuetype.Shape) bool {
	if s.Key == nil {
		return false
	}
	_, hasIntegers := keysOf(s.Key)
	return hasIntegers
}

// needsConversion reports whether a type has a tuple, or a dictionary with integer keys, at any
// depth. A union that allows any table says nothing about its value.
func needsConversion(t *valuetype.Type, seen map[*valuetype.Type]bool) bool {
	parts := t.Resolved()
	if slices.ContainsFunc(parts, func(part *valuetype.Type) bool {
		return part.Shape().Basic == "any" || part.Shape().Basic == "table"
	}) {
		return false
	}
	return slices.ContainsFunc(parts, func(part *valuetype.Type) bool {
		if seen[part] {
			return false
		}
		seen[part] = true
		s := part.Shape()
		return s.Tuple != nil || isNumbered(s) || s.Element != nil && needsConversion(s.Element, seen) ||
			slices.ContainsFunc(s.Fields, func(f valuetype.Field) bool {
				return needsConversion(f.Type, seen)
			})
	})
}

// pythonConstant returns true, false or an integer as Python writes it.
func pythonConstant(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
