package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxNamed bounds the arguments with names. No function has more parameters.
	maxNamed = 256
	// callCopies is how often the arguments are copied on their way to the service: into the plain
	// call, the named one, and the one with a key or the frame that a gateway sends.
	callCopies = 3
)

// arguments are those of a call, each in canonical form: in order, or by the names of parameters.
type arguments struct {
	count int
	list  []byte // the encoded arguments, if there are no names
	named []byname.Argument

	rounded error // the refusal of a number that was rounded, unless the machine takes those
}

// arguments reads the arguments of the request, from its body or else from its URL.
func (x *exchange) arguments() (a arguments, err error) {
	before := x.hold.Bytes()
	text, err := x.body()
	if err != nil {
		return a, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return x.parameters()
	}
	if x.only() != nil {
		return a, api.Malformed("arguments must be in the body or in the URL, not in both")
	}
	limit := jsonvalue.Limit(x.server.node.MaxRequestBytes)
	if err := x.hold.Take(limit.Cost(text), len(text)); err != nil {
		return a, err
	}
	data, err := jsonvalue.Exact(limit).Arguments(nil, text)
	if errors.Is(err, core.ErrTooLarge) {
		return a, err
	}
	rounded, err := splitRounded(err)
	if err != nil {
		return a, invalidJSON(err, `the body must be JSON, such as ["/home"]`)
	}
	size := len(text)
	x.hold.Set(before + cap(data)) // the text is garbage
	if err := x.hold.Take(callCopies*len(data), size); err != nil {
		return a, err
	}
	if a, err = splitArguments(data); err != nil {
		return a, err
	}
	a.rounded = rounded
	err = x.fit(&a, x.options.Level)
	return a, err
}

// splitRounded returns an error of package jsonvalue as arguments.rounded if it is about a rounded
// number, and else as it is.
func splitRounded(err error) (rounded, other error) {
	if jsonvalue.IsRounded(err) {
		return api.Malformed("%v", err), nil
	}
	return nil, err
}

// invalidJSON returns the error for a text that package jsonvalue has refused. want describes a
// valid text. That is all that a text of another format gets, which fails at its first character.
func invalidJSON(err error, want string) error {
	if e, ok := errors.AsType[*jsonvalue.SyntaxError](err); ok && e.Line == 1 && e.Column == 1 {
		return api.Malformed("%s", want)
	}
	return api.Malformed("invalid JSON: %v", err)
}

// fit gives the arguments of a call, which are read in the exact form, the form that the machine
// gets, or returns a.rounded. The level is that of a query.
func (x *exchange) fit(a *arguments, level core.ReadLevel) error {
	if a.rounded != nil {
		o := api.Options{Level: level, Timeout: x.options.Timeout}
		language, err := x.machine.Language(x.counted(x.request.Context()), &o, jsonvalue.DigitsFrom)
		x.options.Timeout = o.Timeout
		if err != nil || language >= jsonvalue.DigitsFrom {
			return cmp.Or(err, a.rounded)
		}
	}
	err := x.fitValues(&a.list, level)
	for i := 0; i < len(a.named) && err == nil; i++ {
		err = x.fitValues(&a.named[i].Value, level)
	}
	return err
}

func (x *exchange) fitValues(values *[]byte, level core.ReadLevel) (err error) {
	if jsonvalue.IsPlain(*values) { // without the allocation of a context
		return nil
	}
	o := api.Options{Level: level, Timeout: x.options.Timeout}
	*values, err = x.machine.Fit(x.counted(x.request.Context()), &o, *values)
	x.options.Timeout = o.Timeout
	return err
}

// splitArguments finds the arguments in an encoded array or map. A name with nil is left out.
func splitArguments(data []byte) (a arguments, err error) {
	r := value.NewReader(data)
	head, err := r.Next()
	switch {
	case err != nil:
		return a, err
	case head.Kind == value.Array:
		return arguments{count: head.Len, list: data[r.Pos():]}, nil
	case head.Kind != value.Map:
		return a, api.Malformed("arguments must be an array, or an object with the names of parameters")
	case head.Len > maxNamed:
		return a, api.Malformed("%d named arguments, at most %d", head.Len, maxNamed)
	}
	a.named = slices.Grow(a.named, head.Len)
	for range head.Len {
		key, err := r.Next()
		start := r.Pos()
		if err == nil {
			err = r.Skip()
		}
		if err != nil {
			return a, err
		}
		if data[start] != msgpack.CodeNil {
			a.named = append(a.named, byname.Argument{Name: string(key.Bytes), Value: data[start:r.Pos()]})
		}
	}
	return a, nil
}

// parameters reads the parameters of the URL: name=text, or name:=JSON. Those that begin with @ are
// options. Only a text that is JSON as well is marked as one; the others are strings to any script.
func (x *exchange) parameters() (a arguments, err error) {
	for name, values := range x.params {
		if strings.HasPrefix(name, "@") {
			continue
		}
		bare, isJSON := strings.CutSuffix(name, ":")
		if n := len(x.params[bare]) + len(x.params[bare+":"]); n > 1 {
			return a, api.Malformed("parameter %s is given %d times", bare, n)
		}
		text := []byte(values[0])
		next := byname.Argument{Name: bare, Value: value.AppendString(nil, text)}
		if isJSON {
			if next.Value, err = jsonvalue.Exact(0).Parse(nil, text); jsonvalue.IsRounded(err) {
				a.rounded = api.Malformed("parameter %s: %v", bare, err)
			} else if err != nil {
				return a, api.Malformed("parameter %s: %v", bare, err)
			}
		} else if literal, err := jsonvalue.Literal(nil, text); err == nil {
			next.IsText = !bytes.Equal(literal, next.Value)
		}
		a.named = append(a.named, next)
	}
	err = x.fit(&a, x.options.Level)
	return a, err
}

// clone returns arguments that share no memory with a.
func (a *arguments) clone() arguments {
	c := arguments{a.count, bytes.Clone(a.list), slices.Clone(a.named), a.rounded}
	for i := range c.named {
		c.named[i].Value = bytes.Clone(c.named[i].Value)
	}
	return c
}

// inOrder encodes the call of a function with arguments that have no names.
func (a *arguments) inOrder(function string) []byte {
	const headBytes = 10 // of the array and of the string
	data := value.AppendArray(make([]byte, 0, headBytes+len(function)+len(a.list)), 1+a.count)
	return append(value.AppendString(data, function), a.list...)
}

// encode encodes the plain call of a function. parameters are the names of its parameters.
func (a *arguments) encode(function string, parameters []string) ([]byte, error) {
	if a.named == nil {
		return a.inOrder(function), nil
	}
	data, err := byname.Call{Function: function, Arguments: a.named}.Bind(parameters)
	if err != nil {
		return nil, api.Malformed("%v", err)
	}
	return data, nil
}
