package types

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/definitions"
)

// pythonReserved has the keywords, and the names that annotations in the output use. A method, a
// parameter or a field with one of those would hide it.
const pythonReserved = "False None True and as assert async await break class continue def del " +
	"elif else except finally for from global if import in is lambda nonlocal not or pass raise " +
	"return try while with yield bool float int str tidelock " +
	"Any Dict List Literal Mapping Optional Tuple TypedDict Union"

const tab = "    "

// python writes a module for Python 3.8 and later.
type python struct {
	types     strings.Builder   // the definitions of types
	module    scope             // the names in the module
	names     map[string]string // of classes and aliases
	imports   map[string]bool   // the names from typing
	aliases   map[string]string // see useUnreserved
	converter converter

	keepsNulls bool // see definitions.Script
}

// signature is what the methods of one function share.
type signature struct {
	definitions.Function
	locals     scope
	parameters []string // with types and defaults
	args       []string // the items of a dict, or of a list if isPositional
	returns    string
	converts   string   // the key of the result's type in _TYPES; empty: it is returned as it comes
	doc        []string // paragraphs
}

// option is a keyword parameter of a method, and that of the client which gets it.
type option struct{ name, target, annotation string }

var pythonOptions = map[string][]option{
	"call": {{"idempotency_key", "key", "Any"}, {"wait", "wait", "Optional[float]"}},
	"query": {
		{"read", "read", "Optional[tidelock.ReadLevel]"},
		{"max_stale", "max_stale", "Optional[float]"}, {"at_least", "at_least", "Optional[int]"},
	},
	"pages": {{"read", "read", "Optional[tidelock.ReadLevel]"}},
	"follow": {
		{"read", "read", "Optional[tidelock.ReadLevel]"},
		{"on_status", "on_status", "Optional[tidelock.StatusCallback]"},
	},
}

func pythonOf(s definitions.Script) string {
	py := &python{
		keepsNulls: s.KeepsNulls,
		module:     newScope(pythonReserved + " " + pythonHelpers), imports: map[string]bool{},
		aliases: map[string]string{},
	}
	class := py.module.take(className(s))
	asyncClass := py.module.take("Async" + class)
	py.names = py.module.takeTypes(s.Named)
	for _, t := range s.Named {
		py.declare(t.Shape())
	}
	calls, follows, pages := newScope(pythonReserved+" client").takeMethods(s.Functions, snakeCase)
	blocking, async := classHead(class, "Client", s.Doc), classHead(asyncClass, "AsyncClient", s.Doc)
	for i, f := range s.Functions {
		g, verb := py.signature(f, pascalCase(calls[i])), "call"
		if f.IsQuery {
			verb = "query"
		}
		blocking += py.method(g, calls[i], verb, false)
		async += py.method(g, calls[i], verb, true)
		for _, m := range [][2]string{{follows[i], "follow"}, {pages[i], "pages"}} {
			if m[0] != "" {
				blocking += py.method(g, m[0], m[1], false)
				async += py.method(g, m[0], m[1], true)
			}
		}
	}
	helpers := py.converter.code(py)
	imports := ""
	if len(py.imports) > 0 {
		names := slices.Sorted(maps.Keys(py.imports))
		imports = "from typing import " + strings.Join(names, ", ") + "\n\n"
	}
	return "# " + header + "\n\nfrom __future__ import annotations\n\n" + imports +
		"import tidelock\n" + py.types.String() + helpers + blocking + async
}

func classHead(name, client, doc string) string {
	if doc = docstring(tab, doc); doc != "" {
		doc += "\n"
	}
	return fmt.Sprintf("\n\nclass %s:\n%s    def __init__(self, client: tidelock.%s) -> None:\n"+
		"        self.client = client\n", name, doc, client)
}

func (py *python) signature(f definitions.Function, hint string) signature {
	g := signature{Function: f, locals: newScope(pythonReserved + " self"), doc: []string{f.Doc}}
	var docs []string
	for i, name := range g.locals.takeAll(f.Parameters, snakeCase) {
		text := name + ": " + py.typeOf(f.Types[i], site{argument, hint + pascalCase(name), false})
		if i >= required(f) {
			text += " = None"
		}
		if doc := parameterDoc(f, i); doc != "" {
			docs = append(docs, ":param "+name+": "+doc)
		}
		if !isPositional(f) {
			name = quoted(f.Parameters[i]) + ": " + name
		}
		g.parameters, g.args = append(g.parameters, text), append(g.args, name)
	}
	if isVariadic(f) {
		rest := "*" + g.locals.take("args")
		g.parameters, g.args = append(g.parameters, rest+": "+py.use("Any")), append(g.args, rest)
	} else {
		g.parameters = append(g.parameters, "*")
	}
	if f.Result.Doc != "" {
		docs = append(docs, ":return: "+f.Result.Doc)
	}
	g.returns = py.typeOf(f.Returns, site{result, hint + "Result", false})
	g.converts = py.converter.nameOf(f.Returns)
	g.doc = append(g.doc, strings.Join(docs, "\n"))
	return g
}

// method returns a method that passes its arguments to the method verb of the client. A parameter
// of the script keeps its name; an option of the same name gives way.
func (py *python) method(g signature, name, verb string, isAsync bool) string {
	locals, parameters := maps.Clone(g.locals), append([]string{"self"}, g.parameters...)
	args := []string{quoted(g.Name), "{" + strings.Join(g.args, ", ") + "}"}
	if isPositional(g.Function) {
		args[1] = "[" + strings.Join(g.args, ", ") + "]"
	}
	for _, o := range pythonOptions[verb] {
		name := locals.take(o.name)
		py.use(word().FindString(o.annotation))
		parameters = append(parameters, name+": "+o.annotation+" = None")
		args = append(args, o.target+"="+name)
	}
	if verb != "follow" {
		name := locals.take("timeout")
		parameters = append(parameters, name+": "+py.generic("Optional", "float")+" = None")
		args = append(args, "timeout="+name)
	}
	head, await := "def ", ""
	if isAsync && (verb == "call" || verb == "query") {
		head, await = "async def ", "await "
	}
	returns, before, after := py.returning(g, verb, isAsync, locals)
	text := "\n" + wrapped(tab, tab, head+name+"(", parameters, ") -> "+returns+":") +
		docstring(tab+tab, g.doc...) +
		wrapped(tab+tab, tab, before+await+"self.client."+verb+"(", args, ")")
	for _, line := range after {
		text += tab + tab + line + "\n"
	}
	return text
}

// returning returns the type of a method's result, the text before the call of the client, and the
// lines after it.
func (py *python) returning(
	g signature, verb string, isAsync bool, locals scope,
) (returns, before string, after []string) {
	async, loop, got := "", "for", locals.take("result")
	if isAsync {
		async, loop = "Async", "async for"
	}
	switch verb {
	case "follow":
		returns = "tidelock." + async + "Stream[" + g.returns + "]"
		after = []string{fmt.Sprintf("return _%sConvertingStream(%s, %s)", async, got, g.converts)}
		py.converter.hasStreams = py.converter.hasStreams || g.converts != ""
	case "pages":
		returns = py.useUnreserved(async+"Iterator") + "[" + g.returns + "]"
		after = []string{fmt.Sprintf("return (_convert(%s, %s) %s %[1]s in %[4]s)",
			locals.take("page"), g.converts, loop, got)}
	default: // mypy --strict refuses to return Any, so a variable gets the type
		if g.converts == "" && g.returns != "Any" {
			return g.returns, got + ": " + g.returns + " = ", []string{"return " + got}
		}
		name := locals.take("converted")
		returns, after = g.returns, []string{
			fmt.Sprintf("%s: %s = _convert(%s, %s)", name, g.returns, got, g.converts), "return " + name,
		}
	}
	if g.converts == "" {
		return returns, "return ", nil
	}
	return returns, got + " = ", after
}

// docstring returns the lines of a docstring, or "" if there is no text.
func docstring(indent string, paragraphs ...string) string {
	text := strings.Join(linesOf(paragraphs...), "\n"+indent)
	if text == "" {
		return ""
	}
	if strings.Contains(text, "\n") {
		text += "\n" + indent
	} else if strings.HasSuffix(text, `"`) {
		text += " "
	}
	escape := strings.NewReplacer(`\`, `\\`, `""`, `"\"`, "\n"+indent+"\n", "\n\n")
	return indent + `"""` + escape.Replace(text) + `"""` + "\n"
}
