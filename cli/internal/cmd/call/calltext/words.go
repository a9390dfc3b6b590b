package calltext

import (
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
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
	args, err := connect.Literals(quoteStrings(d, f, list[1:]))
	if err == nil {
		err = checkDigits(list[1:], args)
	}
	if isQuery {
		return connect.Query(list[0], args...), err
	}
	return connect.Command(list[0], args...), err
}

// Try passes a call with the words as its arguments to do. It reads them as connect.Literals does.
// If that reading is refused, it calls describe, and tries once more if the types of the parameters
// give another reading, as in FromWords. A refused call has changed nothing.
func Try(
	c connect.Call, list []string, describe func() (core.Description, error),
	do func(connect.Call) error,
) (err error) {
	send := func() error {
		if err := checkDigits(list, c.Args); err != nil {
			return err
		}
		return do(c)
	}
	if c.Args, err = connect.Literals(list); err == nil {
		err = send()
	} else if !jsonvalue.IsRounded(err) {
		return err // such as invalid base64, which was not meant as text
	}
	if !isRefused(err) || len(list) == 0 {
		return err
	}
	d, describeErr := describe()
	function, _ := d.Find(c.Name, c.Kind == core.RequestQuery)
	typed := quoteStrings(d, function, list)
	if describeErr != nil || slices.Equal(typed, list) {
		return err
	}
	if c.Args, err = connect.Literals(typed); err != nil {
		return err
	}
	return send()
}

// isRefused reports whether an error is about the arguments of a call.
func isRefused(err error) bool {
	f, isFailure := errors.AsType[*core.Failure](err)
	return errors.Is(err, exit.ErrUsage) || isFailure && f.Code == scripting.BadArguments
}

// NeedsLookup reports whether FromWords would need another description than d to tell a command
// from a query.
func NeedsLookup(list []string, d core.Description) bool {
	kind, list := CutKind(list)
	return kind == "" && len(list) > 0 &&
		!slices.ContainsFunc(d.Functions, func(f core.Function) bool { return f.Name == list[0] })
}

// quoteStrings puts the words in quotes that their parameters accept only as strings.
func quoteStrings(d core.Description, f core.Function, list []string) []string {
	list, names := slices.Clone(list), valuetype.NamesOf(d.Named)
	for i, word := range list {
		t := names.OrAny(f.Annotation(i).Type)
		data, err := jsonvalue.Literal(nil, []byte(word))
		if text := value.AppendString(nil, word); (err != nil || !t.Accepts(data)) && t.Accepts(text) &&
			f.Annotation(i).Type != "" {
			quoted, _ := jsonvalue.Append(nil, text) // every string has a form
			list[i] = string(quoted)
		}
	}
	return list
}

// ParseFor is Parse for a known machine: a line that begins with a letter or _ has the plain form;
// see FromWords.
func ParseFor(d core.Description, line []byte) (r Request, err error) {
	if !plainLine().Match(line) {
		return parseIn(d.Language, line)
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
		r.Query, err = scripting.EncodeCallIn(d.Language, c.Name, c.Args...)
	} else {
		r.Command, err = scripting.EncodeCallIn(d.Language, c.Name, c.Args...)
	}
	return r, err
}

var plainLine = quote.Pattern(`^[ \t]*[A-Za-z_]`)
