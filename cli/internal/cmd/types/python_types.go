package types

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// site is the place of a type.
type site struct {
	direction
	hint        string // the name for a record, which Python cannot write in place
	isEvaluated bool   // Python evaluates the type on import, so names that come later need quotes
}

var pythonBasics = map[string]string{
	"nil": "None", "boolean": "bool", "integer": "int", "number": "float", "string": "str",
}

// declare writes a class or an alias.
func (py *python) declare(s valuetype.Shape) {
	name := py.names[s.Name]
	if fields := s.Definition.Shape().Fields; fields != nil {
		py.record(name, s.Doc, fields, result)
		return
	}
	text := py.typeOf(s.Definition, site{result, name + "Value", true})
	if text[0] == '"' || text == "None" { // these would make a variable
		text = py.generic("Union", text)
	}
	fmt.Fprintf(&py.types, "\n\n%s%s = %s\n", comment("", s.Doc), name, text)
}

// record writes a TypedDict. Before Python 3.11, one has only required or only optional fields of
// its own, and inherits the others.
func (py *python) record(name, doc string, fields []valuetype.Field, d direction) {
	isOptional := func(f valuetype.Field) bool { return f.Type.IsOptional() }
	needed := slices.DeleteFunc(slices.Clone(fields), isOptional)
	optional := slices.DeleteFunc(slices.Clone(fields), func(f valuetype.Field) bool {
		return !isOptional(f)
	})
	groups := slices.DeleteFunc([][]valuetype.Field{needed, optional}, func(g []valuetype.Field) bool {
		return len(g) == 0
	})
	var own []valuetype.Field
	if last := len(groups) - 1; py.areAttributes(groups[last]) {
		own, groups = groups[last], groups[:last]
	}
	var bases []string
	for _, group := range groups {
		base := py.module.take("_" + name)
		py.typedDict(base, "", nil, group, site{direction: d, hint: name})
		bases = append(bases, base)
	}
	py.typedDict(name, doc, bases, own, site{direction: d, hint: name})
}

// typedDict writes a TypedDict whose own fields are all required or all optional. One whose fields
// cannot be attributes must have no bases.
func (py *python) typedDict(name, doc string, bases []string, fields []valuetype.Field, at site) {
	total, body, hint := "", "", at.hint
	if len(fields) > 0 && fields[0].Type.IsOptional() {
		total = ", total=False"
	}
	at.isEvaluated = !py.areAttributes(fields)
	for _, f := range fields {
		at.hint = hint + pascalCase(f.Name)
		if !py.keepsNulls {
			f.Type = f.Type.WithoutNil()
		}
		text := py.typeOf(f.Type, at)
		body += comment(tab, f.Doc) + tab
		if at.isEvaluated {
			body += quoted(f.Name) + ": " + text + ",\n"
		} else {
			body += f.Name + ": " + text + "\n"
		}
	}
	if bases == nil {
		bases = []string{py.use("TypedDict")}
	}
	if at.isEvaluated {
		fmt.Fprintf(&py.types, "\n\n%s = TypedDict(%[1]q, {\n%s}%s)\n", name, body, total)
		return
	}
	if body = docstring(tab, doc) + body; body == "" {
		body = tab + "pass\n"
	}
	fmt.Fprintf(&py.types, "\n\nclass %s(%s%s):\n%s", name, strings.Join(bases, ", "), total, body)
}

// areAttributes reports whether fields can be written in the body of a class. A name that begins
// with a capital could hide a type, and Python changes one that begins with two underscores.
func (py *python) areAttributes(fields []valuetype.Field) bool {
	return !slices.ContainsFunc(fields, func(f valuetype.Field) bool {
		return !identifier().MatchString(f.Name) || f.Name[0] < 'a' || py.module[f.Name]
	})
}

// comment returns the lines of a comment. With the colon, none can be a directive of mypy.
func comment(indent, doc string) (text string) {
	for _, line := range linesOf(doc) {
		text += indent + strings.TrimSpace("#: "+line) + "\n"
	}
	return text
}

// use imports a name from typing.
func (py *python) use(name string) string {
	py.imports[name] = true
	return name
}

// useUnreserved is use for a name that a class of the script may have. It returns what to write.
func (py *python) useUnreserved(name string) string {
	if py.aliases[name] == "" {
		py.aliases[name] = py.module.take(name)
	}
	if alias := py.aliases[name]; alias != name {
		py.use(name + " as " + alias)
		return alias
	}
	return py.use(name)
}

func (py *python) generic(name string, parameters ...string) string {
	return py.use(name) + "[" + strings.Join(parameters, ", ") + "]"
}

func (py *python) typeOf(t *valuetype.Type, at site) string {
	list := py.alternatives(t, at)
	switch {
	case len(list) == 1:
		return list[0]
	case len(list) == 2 && list[1] == "None":
		return py.generic("Optional", list[0])
	}
	return py.generic("Union", list...)
}

// alternatives returns the members of a union. All literals make one, which comes first.
func (py *python) alternatives(t *valuetype.Type, at site) (list []string) {
	parts := t.Shape().Alternatives
	if parts == nil {
		parts = []*valuetype.Type{t}
	}
	var literals []string
	for _, part := range parts {
		switch s := part.Shape(); {
		case s.Literal != nil:
			literals = append(literals, quoted(*s.Literal))
		case s.Constant != "":
			literals = append(literals, pythonConstant(s.Constant))
		default:
			list = append(list, py.forms(s, at)...)
		}
	}
	if literals != nil {
		list = append([]string{py.generic("Literal", distinct(literals)...)}, list...)
	}
	return distinct(list)
}

// forms returns the types that a value can have in Python; s is neither a union nor a literal.
func (py *python) forms(s valuetype.Shape, at site) []string {
	switch {
	case s.Name != "" && at.isEvaluated:
		return []string{quoted(py.names[s.Name])}
	case s.Name != "":
		return []string{py.names[s.Name]}
	case s.Fields != nil:
		name := py.module.take(at.hint)
		py.record(name, "", s.Fields, at.direction)
		return []string{name}
	case s.Element != nil:
		return []string{py.container(s, at)}
	case s.Tuple != nil:
		var items []string
		at.hint += "Item"
		for _, item := range s.Tuple {
			items = append(items, py.typeOf(item, at))
		}
		return []string{py.generic("Tuple", items...)}
	case s.Basic == "table" && at.direction == argument:
		return []string{py.generic("Mapping", py.use("Any"), "Any"), py.generic("List", "Any"),
			py.generic("Tuple", "Any", "...")}
	case pythonBasics[s.Basic] != "":
		return []string{pythonBasics[s.Basic]}
	}
	return []string{py.use("Any")}
}

// container returns the type of an array or a dictionary. An array is no Sequence, because a str
// would pass for one.
func (py *python) container(s valuetype.Shape, at site) string {
	at.hint += "Item"
	element := py.typeOf(s.Element, at)
	if s.Key == nil {
		return py.generic("List", element)
	}
	kind := [...]string{result: "Dict", argument: "Mapping"}[at.direction]
	return py.generic(kind, py.typeOf(s.Key, at), element)
}
