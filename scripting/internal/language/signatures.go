package language

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/redislib"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The names of the warnings about a call.
const (
	IgnoredArgument = "ignored-argument"
	UnknownOption   = "unknown-option"
)

// parameters has the parameters of each built-in function in the newest version of the language. A
// method has the name of its class before the colon. "options" is a table with the fields of
// optionsOf, which can also stand for all of "lo, hi, limit". They decide only what is warned of.
var parameters = map[string]string{
	"assert": "v, ...", "error": "message, level", "getmetatable": "v", "ipairs": "t",
	"next": "t, key", "pairs": "t", "pcall": "f, ...", "rawequal": "a, b", "rawget": "t, key",
	"rawset": "t, key, v", "require": "module", "select": "n, ...", "setmetatable": "t, metatable",
	"tonumber": "v, base", "tostring": "v", "type": "v", "unpack": "list, i, j",
	"xpcall": "f, handler",

	"string.byte": "s, i, j", "string.char": "...", "string.find": "s, pattern, i, plain",
	"string.format": "format, ...", "string.gmatch": "s, pattern", "string.len": "s",
	"string.gsub": "s, pattern, replacement, n", "string.lower": "s", "string.rep": "s, n",
	"string.match": "s, pattern, i", "string.reverse": "s", "string.sub": "s, i, j",
	"string.upper": "s",

	"table.concat": "list, separator, i, j", "table.insert": "list, i, v", "table.maxn": "t",
	"table.remove": "list, i", "table.sort": "list, less", "table.unpack": "list, i, j",

	"math.abs": "x", "math.ceil": "x", "math.deg": "x", "math.exp": "x", "math.floor": "x",
	"math.fmod": "x, y", "math.frexp": "x", "math.ldexp": "x, exponent", "math.log": "x",
	"math.log10": "x", "math.max": "x, ...", "math.min": "x, ...", "math.modf": "x",
	"math.pow": "x, y", "math.rad": "x", "math.random": "least, most", "math.sqrt": "x",

	"bit.arshift": "x, n", "bit.band": "x, ...", "bit.bnot": "x", "bit.bor": "x, ...",
	"bit.bswap": "x", "bit.bxor": "x, ...", "bit.lshift": "x, n", "bit.rol": "x, n",
	"bit.ror": "x, n", "bit.rshift": "x, n", "bit.tobit": "x", "bit.tohex": "x, digits",

	"compile": "text, env, name", "emit": "topic, value", "fail": "code, message",
	"library": "name, version", "print": "...", "service": "name", "sha1": "text", "strict": "f",
	"count_bits": "text", "wait": "topics, ms, arguments",

	"state.exempt": "f, ...", "state.map": "name, options", "state.random": "", "state.scopes": "n",
	"state.uncounted": "collection", "state.value": "name, initial, options", "scope": "scope",

	"ctx.claims": "", "ctx.client": "", "ctx.index": "", "ctx.now": "", "ctx.term": "",
	"ctx.random": "least, most", "ctx.time": "", "ctx.user": "",
	"timer.at": "ms, command, ...", "timer.cancel": "id",

	"json.decode": "text, options", "json.encode": "value", "json.object": "",
	"json.keep_nulls": "value", "json.with_nulls": "f, options",
	"msgpack.pack": "value", "msgpack.unpack": "data",
	"cjson.decode": "text, options", "cjson.encode": "value, options",
	"cmsgpack.pack": "...", "cmsgpack.unpack": "data", "cmsgpack.unpack_one": "data, offset",
	"cmsgpack.unpack_limit": "data, limit, offset",
	"struct.pack":           "format, ...", "struct.size": "format",
	"struct.unpack": "format, data, position",

	"map:add": "key, n", "map:at": "i, options", "map:changed": "key", "map:count": "options",
	"map:delete": "key", "map:expire": "key, ms", "map:expires": "key", "map:expiring": "lo, hi",
	"map:first": "options", "map:get": "key", "map:has": "key", "map:keys": "lo, hi, limit",
	"map:last": "options", "map:len": "options", "map:of": "key", "map:page": "options",
	"map:pairs": "lo, hi, limit", "map:range": "lo, hi, limit", "map:rank": "key, options",
	"map:remove": "options", "map:remove_value": "v, options", "map:rename": "from, to",
	"map:scan": "cursor, limit", "map:set": "key, value", "map:set_all": "items",

	"value:delete": "", "value:get": "", "value:next_token": "", "value:set": "value",
	"random:bytes": "n", "random:integer": "least, most", "random:token": "",
	"service:call": "body, callback, ...", "service:request": "options, callback, ...",
}

// parametersOf returns the parameters of a built-in function in a version of the language.
func parametersOf(function string, r *lua.Rules) (list string, ok bool) {
	switch function {
	case "wait":
		list, ok = "topics, ms", !r.Additions
	case "json.decode":
		list, ok = "text", !r.Additions8
	case "ctx.random":
		list, ok = "n", !r.SiblingOptions
	case "state.value":
		list, ok = "name, initial", !r.EnforcedTypes
	case "map:pairs":
		list, ok = "lo, hi", !r.SiblingOptions
	case "map:first", "map:last", "map:len":
		ok = !r.SiblingOptions
	}
	if !ok {
		list, ok = parameters[function]
	}
	return list, ok
}

// The options of functions. Later versions of the language have added those at the end.
var (
	mapOptions = []string{
		"order", "expires", "changes", "scan", "of", "indexes", "keep_expiry", "checked", "leases",
	}
	orderOptions  = []string{"by", "reverse", "prefix"}
	removeOptions = []string{
		"by", "from", "to", "open", "skip", "limit", "reverse", "prefix", "after", "through", "all",
	}
	removalOptions = []string{"reverse", "limit", "width"}
	requestOptions = []string{
		"method", "path", "query", "headers", "json", "form", "body", "trailing_slash", "within",
	}
	callOptions   = []string{"command", "within"}
	decodeOptions = []string{"big"}
	valueOptions  = []string{"checked"}
	nullsOptions  = []string{"depth"}
)

// optionValues has the values of the options that take one of a few names.
var optionValues = map[string][]string{
	"big": {"string"}, "method": script.Methods, "open": {"from", "to", "both"},
}

// optionsOf returns the options of a function or, without its class, of a method. The interpreter
// accepts no others, and messages list them in this order.
func optionsOf(function string, r *lua.Rules) []string {
	rangeOptions := without(removeOptions, 1, function == "remove" && r.WrittenNils)
	switch function {
	case "range", "keys", "page", "count", "remove":
		return without(without(rangeOptions, 1, r.Additions8), 2, r.Additions)
	case "first", "last", "len", "pairs":
		return without(rangeOptions, len(rangeOptions), r.SiblingOptions)
	case "at", "rank":
		if r.SiblingOptions {
			return rangeOptions
		}
		return without(orderOptions, 1, r.Additions)
	case "remove_value":
		return removalOptions
	case "request":
		return without(without(requestOptions, 1, r.Deadlines), 1, r.TrailingSlash)
	case "call":
		return without(callOptions, len(callOptions), r.Deadlines)
	case "state.map":
		return without(without(without(mapOptions, 1, r.Additions13), 1, r.RowTypes), 2, r.Additions)
	case "state.value":
		return without(valueOptions, 1, r.EnforcedTypes)
	case "json.decode":
		return without(decodeOptions, 1, r.Additions8)
	case "json.with_nulls":
		return nullsOptions
	}
	return redislib.Settings[function]
}

// without returns a list without its last n names, unless the version of the language has them.
func without(names []string, n int, has bool) []string {
	if has {
		return names
	}
	return names[:len(names)-n]
}

// Signature describes a built-in function, or one of a library. Arguments count from 0, and those
// of a method begin with its object.
type Signature struct {
	Name       string   // such as string.rep or map:get
	Parameters []string // nil for a library
	Most       int      // the number of arguments that it uses
	Options    []string // the fields of the argument OptionsAt
	OptionsAt  int

	IsOfLibrary bool
	Library     *libraries.Usage // nil unless the library is built in
}

// signatureOf returns the signature of a built-in function, or nil.
func signatureOf(function string, r *lua.Rules) *Signature {
	list, ok := parametersOf(function, r)
	if !ok {
		return nil
	}
	g := &Signature{Name: function, Most: mostOf(function, list)}
	if _, method, isMethod := strings.Cut(function, ":"); isMethod {
		g.Parameters, function = []string{"self"}, method
	} else if !strings.Contains(function, ".") { // pairs is not map:pairs
		function = ""
	}
	g.Parameters = append(g.Parameters, strings.Fields(strings.ReplaceAll(list, ",", ""))...)
	g.Options = optionsOf(function, r)
	g.OptionsAt = max(slices.Index(g.Parameters, "options"), slices.Index(g.Parameters, "lo"))
	if function == "call" { // the table stands for the name of the callback
		g.OptionsAt = slices.Index(g.Parameters, "callback")
	}
	return g
}

// mostOf returns Signature.Most for a list of parameters.
func mostOf(function, list string) int {
	if strings.HasSuffix(list, "...") {
		return math.MaxInt
	}
	return strings.Count(function, ":") + strings.Count(list, ",") + min(len(list), 1)
}

// IsMethod reports whether the first argument is an object.
func (g *Signature) IsMethod() bool { return strings.Contains(g.Name, ":") }

// ShortName returns the name without the class of a method.
func (g *Signature) ShortName() string { return g.Name[strings.Index(g.Name, ":")+1:] }

// Ignoring returns the message of IgnoredArgument.
func (g *Signature) Ignoring(argument int) string {
	own, n := g.Parameters, argument+1
	if g.IsMethod() {
		own, n = own[1:], argument
	}
	switch {
	case len(own) == 0:
		return fmt.Sprintf("%s ignores argument %d; it takes none", g.ShortName(), n)
	case argument < g.Most && argument == g.OptionsAt:
		return fmt.Sprintf("%s does not use argument %d, which is no table of options", g.ShortName(), n)
	case argument < g.Most && len(g.Options) > 0:
		return fmt.Sprintf("%s ignores argument %d; it takes either (%s) or one table of options",
			g.ShortName(), n, strings.Join(own, ", "))
	}
	return fmt.Sprintf("%s ignores argument %d; it takes (%s)", g.ShortName(), n,
		strings.Join(own, ", "))
}

// declareSignatures makes the functions that exist before a script loads warn of ignored arguments.
func (s *interpreter) declareSignatures() {
	s.vm.OnIgnored = s.noteIgnored
	classes := map[string]*lua.Class{"map": s.maps, "value": s.values, "service": s.services}
	for name := range parameters {
		owner, field, isField := strings.Cut(name, ".")
		class, method, isMethod := strings.Cut(name, ":")
		switch global := s.vm.Global(owner); {
		case isMethod && classes[class] != nil:
			s.declareFunction(name, classes[class].Methods.Field(method))
		case isField && global.Table() != nil:
			s.declareFunction(name, global.Table().Field(field))
		default:
			s.declareFunction(name, global)
		}
	}
}

// declareMethods is declareSignatures for a class that the script has asked for.
func (s *interpreter) declareMethods(name string, class *lua.Class) {
	for k, method := range class.Methods.All {
		s.declareFunction(name+":"+k.Text(), method)
	}
}

func (s *interpreter) declareFunction(name string, f lua.Value) {
	if list, ok := parametersOf(name, &s.Rules); ok && f.Kind() == lua.KindNative {
		f.Declare(name, mostOf(name, list))
	}
}
