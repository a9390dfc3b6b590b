package calls

import (
	"regexp"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/words"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// CutKind removes a leading word call or query.
func CutKind(list []string) (kind string, rest []string) {
	if len(list) > 0 && (list[0] == "call" || list[0] == "query") {
		return list[0], list[1:]
	}
	return "", list
}

// FromWords parses the plain form of a call: [call|query] NAME ARGS…. Without call or query, the
// description says which it is; if it has no such name, the error proposes one of its own or of
// otherNames. An argument is JSON or else a string, but a word such as 12 stays a string if the
// type of its parameter needs one. Errors are exit.ErrUsage.
func FromWords(list []string, d core.Description, otherNames ...string) (connect.Call, error) {
	kind, list := CutKind(list)
	if len(list) == 0 {
		return connect.Call{}, exit.Usagef("usage: %s NAME [ARGS…]", kind)
	}
	isQuery := kind == "query"
	if kind == "" {
		found, err := describe.Named(d, list[0], otherNames...)
		if err != nil {
			return connect.Call{}, err
		}
		isQuery = len(found) > 0 && found[0].IsQuery
	}
	f, _ := d.Find(list[0], isQuery)
	args, err := arguments(f, list[1:])
	if isQuery {
		return connect.Query(list[0], args...), err
	}
	return connect.Command(list[0], args...), err
}

// NeedsLookup reports whether FromWords would need another description than d to tell a command
// from a query.
func NeedsLookup(list []string, d core.Description) bool {
	kind, list := CutKind(list)
	return kind == "" && len(list) > 0 &&
		!slices.ContainsFunc(d.Functions, func(f core.Function) bool { return f.Name == list[0] })
}

// arguments is connect.Literals for the parameters of a function.
func arguments(f core.Function, list []string) ([]any, error) {
	list = slices.Clone(list)
	for i, word := range list {
		t := valuetype.OrAny(f.Annotation(i).Type)
		data, err := jsonvalue.Literal(nil, []byte(word))
		if text := value.AppendString(nil, word); (err != nil || !t.Accepts(data)) && t.Accepts(text) &&
			f.Annotation(i).Type != "" {
			quoted, _ := jsonvalue.Append(nil, text) // every string has a form
			list[i] = string(quoted)
		}
	}
	return connect.Literals(list)
}

// ParseFor is Parse for a known machine: a line that begins with a letter or _ has the plain form;
// see FromWords.
func ParseFor(d core.Description, line []byte) (r Request, err error) {
	if !plainLine.Match(line) {
		return Parse(line)
	}
	list, err := words.Split(string(line))
	if err != nil {
		return r, err
	}
	c, err := FromWords(list, d)
	if err != nil {
		return r, err
	}
	if c.Kind == core.RequestQuery {
		r.Query, err = scripting.EncodeCall(c.Name, c.Args...)
	} else {
		r.Command, err = scripting.EncodeCall(c.Name, c.Args...)
	}
	return r, err
}

var plainLine = regexp.MustCompile(`^[ \t]*[A-Za-z_]`)
