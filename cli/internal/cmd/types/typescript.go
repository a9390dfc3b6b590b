package types

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/definitions"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// The names that the output needs itself. A method called then would make the class a promise.
const (
	typeScriptTypes   = "Array Map Object Promise ReadonlyMap"
	typeScriptMembers = "client constructor then toJSON toString toLocaleString valueOf " +
		"hasOwnProperty isPrototypeOf propertyIsEnumerable"
)

// typeScript writes a module of TypeScript.
type typeScript struct {
	strings.Builder
	names      map[string]string // of classes and aliases
	inputs     map[string]string // the names of their forms for arguments, if they have times
	date       string            // the name of the built-in Date
	times      timeTable         // of the parameters
	keepsNulls bool              // see definitions.Script
}

func typeScriptOf(s definitions.Script) string {
	module := newScope(typeScriptTypes)
	class := module.take(className(s))
	ts := &typeScript{names: module.takeTypes(s.Named), keepsNulls: s.KeepsNulls, times: timeTable{}}
	ts.nameInputs(s, module)
	fmt.Fprintf(ts, "// %s\n\nimport type * as tidelock from \"tidelock\";\n", header)
	for _, t := range s.Named {
		ts.declare(t.Shape())
		ts.declareInput(t.Shape())
	}
	fmt.Fprintf(ts, "\n%sexport class %s {\n  readonly client: tidelock.Client;\n\n"+
		"  constructor(client: tidelock.Client) {\n    this.client = client;\n  }\n",
		jsDoc("", s.Doc), class)
	calls, follows, pages := newScope(typeScriptMembers).takeMethods(s.Functions, camelCase)
	generator := "AsyncGenerator<%s, void, undefined>"
	if module["AsyncGenerator"] { // a class of the script hides it
		generator = "globalThis." + generator
	}
	for i, f := range s.Functions {
		if !f.IsQuery {
			ts.method(f, calls[i], "call", "Promise<%s>")
			continue
		}
		ts.method(f, calls[i], "query", "Promise<%s>")
		ts.method(f, follows[i], "follow", "tidelock.Stream<%s>")
		if pages[i] != "" {
			ts.method(f, pages[i], "pages", generator)
		}
	}
	return ts.String() + "}\n" + ts.times.code()
}

func (ts *typeScript) declare(s valuetype.Shape) {
	fmt.Fprintf(ts, "\n%sexport ", jsDoc("", s.Doc))
	if fields := s.Definition.Shape().Fields; fields != nil {
		fmt.Fprintf(ts, "interface %s %s\n", ts.names[s.Name], block(ts.members(fields, result)))
	} else {
		fmt.Fprintf(ts, "type %s = %s;\n", ts.names[s.Name], ts.typeOf(s.Definition, result))
	}
}

// method writes a method that passes its arguments to the method verb of the client. wrapper is
// the format of its result.
func (ts *typeScript) method(f definitions.Function, name, verb, wrapper string) {
	options := pascalCase(verb)
	if verb == "pages" { // the names of the cursor are fixed
		options = "Query"
	}
	parameters, args := []string{"options?: tidelock." + options + "Options"}, "[]"
	if len(f.Parameters) > 0 || isVariadic(f) {
		parameters, args = append([]string{ts.arguments(f)}, parameters...), ts.times.argumentsOf(f)
	}
	returns := ""
	if f.Result.Doc != "" {
		returns = "@returns " + f.Result.Doc
	}
	fmt.Fprintf(ts, "\n%s%s    return this.client.%s(%s, %s, options);\n  }\n",
		jsDoc("  ", f.Doc, returns), wrapped("  ", "  ", name+"(", parameters,
			fmt.Sprintf("): "+wrapper+" {", ts.typeOf(f.Returns, result))), verb, quoted(f.Name), args)
}

// arguments returns the parameter args: an object, or a tuple if they cannot be sent by name.
func (ts *typeScript) arguments(f definitions.Function) string {
	var fields []valuetype.Field
	var items []string
	for i, t := range f.Types {
		fields = append(fields, valuetype.Field{Name: f.Parameters[i], Type: t, Doc: parameterDoc(f, i)})
		if i < required(f) {
			items = append(items, ts.typeOf(t, argument))
		} else {
			items = append(items, ts.operand(t, argument)+"?")
		}
	}
	if isVariadic(f) {
		items = append(items, "...any[]")
	}
	text, empty := inline(ts.members(fields, argument)), " = {}"
	if isPositional(f) {
		text, empty = "readonly ["+strings.Join(items, ", ")+"]", " = []"
	}
	if required(f) == 0 {
		text += empty
	}
	return "args: " + text
}

func (ts *typeScript) typeOf(t *valuetype.Type, d direction) string {
	return strings.Join(ts.alternatives(t, d), " | ")
}

// operand returns a type that a suffix may follow.
func (ts *typeScript) operand(t *valuetype.Type, d direction) string {
	list := ts.alternatives(t, d)
	if len(list) == 1 && !strings.HasPrefix(list[0], "readonly ") {
		return list[0]
	}
	return "(" + strings.Join(list, " | ") + ")"
}

func (ts *typeScript) alternatives(t *valuetype.Type, d direction) (list []string) {
	switch s := t.Shape(); {
	case s.Alternatives != nil:
		for _, part := range s.Alternatives {
			list = append(list, ts.alternatives(part, d)...)
		}
		return distinct(list)
	case d == argument && ts.inputs[s.Name] != "":
		return []string{ts.inputs[s.Name]}
	case s.Name != "":
		return []string{ts.names[s.Name]}
	case s.Literal != nil:
		return []string{quoted(*s.Literal)}
	case s.Constant != "":
		return []string{s.Constant}
	case s.Fields != nil:
		return []string{inline(ts.members(s.Fields, d))}
	case s.Key != nil:
		return ts.dictionary(s, d)
	case s.Element != nil:
		return []string{ts.array(s.Element, d)}
	case s.Tuple != nil:
		return []string{ts.tuple(s.Tuple, d)}
	case s.Basic == "table" && d == argument:
		return []string{"object"}
	default:
		return []string{typeScriptBasics[s.Basic]}
	}
}

var typeScriptBasics = map[string]string{
	"any": "any", "nil": "null", "boolean": "boolean", "integer": "number", "number": "number",
	"string": "string", "table": "any",
}

func (ts *typeScript) array(element *valuetype.Type, d direction) string {
	if d == argument {
		return "readonly " + ts.operand(element, d) + "[]"
	}
	return ts.operand(element, d) + "[]"
}

func (ts *typeScript) tuple(parts []*valuetype.Type, d direction) string {
	var items []string
	for _, part := range parts {
		items = append(items, ts.typeOf(part, d))
	}
	return [...]string{result: "[", argument: "readonly ["}[d] + strings.Join(items, ", ") + "]"
}

// dictionary returns the forms of a table: with the keys 1…n it is an array, and with other integer
// keys a Map.
func (ts *typeScript) dictionary(s valuetype.Shape, d direction) (list []string) {
	key, value := ts.typeOf(s.Key, result), ts.typeOf(s.Element, d)
	hasStrings, hasIntegers := keysOf(s.Key)
	if hasOnlyLiterals(s.Key) {
		return []string{fmt.Sprintf("{ [key in %s]?: %s }", key, value)}
	}
	if hasStrings {
		list = append(list, fmt.Sprintf("{ [key: string]: %s }", value))
	}
	if hasIntegers {
		kind := [...]string{result: "Map", argument: "ReadonlyMap"}[d]
		list = append(list, fmt.Sprintf("%s<%s, %s>", kind, key, value), ts.array(s.Element, d))
	}
	return list
}

// members returns the properties of an object type, each with its comment.
func (ts *typeScript) members(fields []valuetype.Field, d direction) (list []string) {
	for _, f := range fields {
		name, t := f.Name, f.Type
		if !identifier().MatchString(name) {
			name = quoted(name)
		}
		if t.IsOptional() {
			name += "?"
		}
		if d == result && !ts.keepsNulls {
			t = t.WithoutNil()
		}
		list = append(list, jsDoc("", f.Doc)+name+": "+ts.typeOf(t, d))
	}
	return list
}

// inline returns an object type in one line if it is short and has no comments.
func inline(members []string) string {
	text := "{ " + strings.Join(members, "; ") + " }"
	if len(text) > width*3/4 || strings.Contains(text, "\n") {
		return block(members)
	}
	return text
}

func block(members []string) string {
	return strings.ReplaceAll("{\n"+strings.Join(members, ";\n"), "\n", "\n  ") + ";\n}"
}

// jsDoc returns the lines of a comment, or "" if there is no text.
func jsDoc(indent string, paragraphs ...string) string {
	lines := linesOf(paragraphs...)
	text := ""
	for _, line := range lines {
		line = strings.ReplaceAll(line, "*/", `*\/`)
		if len(lines) == 1 {
			return indent + "/** " + line + " */\n"
		}
		text += strings.TrimRight(indent+" * "+line, " ") + "\n"
	}
	if text == "" {
		return ""
	}
	return indent + "/**\n" + text + indent + " */\n"
}
