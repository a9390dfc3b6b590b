// Package byname (not meant for users) encodes a call whose arguments have names instead of
// positions. The script that runs the call binds them, so a push that reorders parameters cannot
// change what the call means.
//
// The request is a value of package value:
//
//	["@named", function, {name: value, …}, [name of a text, …]]
//
// A text is a string from a URL, which may stand for another value; see Call.ReadTexts. Package
// scripting answers such a query in every version of the language, and runs such a command from
// version 7 on.
package byname

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Name is the name of the reserved command and query.
const Name = "@named"

// CommandsFrom is the first version of the language that has the command.
const CommandsFrom = 7

// maxArguments bounds the arguments that Decode reads. No function has more parameters.
const maxArguments = 256

// Call is a call of a function of a script.
type Call struct {
	Function  string
	Arguments []Argument // each name once
}

// Argument is a value for a parameter.
type Argument struct {
	Name   string
	Value  []byte // encoded
	IsText bool
}

// Append sorts the arguments and appends the request, so equal calls have equal bytes.
func (c Call) Append(dst []byte) []byte {
	slices.SortFunc(c.Arguments, func(a, b Argument) int { return cmp.Compare(a.Name, b.Name) })
	dst = value.AppendString(value.AppendString(value.AppendArray(dst, 4), Name), c.Function)
	dst = value.AppendMap(dst, len(c.Arguments))
	texts := 0
	for _, a := range c.Arguments {
		dst = append(value.AppendString(dst, a.Name), a.Value...)
		if a.IsText {
			texts++
		}
	}
	dst = value.AppendArray(dst, texts)
	for _, a := range c.Arguments {
		if a.IsText {
			dst = value.AppendString(dst, a.Name)
		}
	}
	return dst
}

// FunctionOf returns the name of the function in a request of this package, which shares its
// memory. For any other request, ok is false.
func FunctionOf(request []byte) (name []byte, ok bool) {
	r := value.NewReader(request)
	return readFunction(&r)
}

func readFunction(r *value.Reader) (name []byte, ok bool) {
	if n, _ := r.Array(); n != 4 {
		return nil, false
	}
	if name, _ := r.Text(); string(name) != Name {
		return nil, false
	}
	t, _ := r.Next() // after an error, a token has the kind Nil
	return t.Bytes, t.Kind == value.String
}

var errForm = errors.New(Name + " takes a function, a map of at most 256 arguments by ascending " +
	"name, and a list of their names")

// Decode decodes a request. The values share its memory. The error is a message for the client.
func Decode(request []byte) (Call, error) {
	r := value.NewReader(request)
	function, ok := readFunction(&r)
	head, _ := r.Next()
	if !ok || head.Kind != value.Map || head.Len > maxArguments {
		return Call{}, errForm
	}
	c := Call{string(function), make([]Argument, 0, head.Len)}
	for i := range head.Len {
		name, _ := r.Next()
		start := r.Pos()
		if name.Kind != value.String || r.Skip() != nil ||
			i > 0 && string(name.Bytes) <= c.Arguments[i-1].Name {
			return Call{}, errForm
		}
		c.Arguments = append(c.Arguments, Argument{string(name.Bytes), request[start:r.Pos()], false})
	}
	if head, _ = r.Next(); head.Kind != value.Array || head.Len > len(c.Arguments) {
		return Call{}, errForm
	}
	for range head.Len {
		name, _ := r.Next()
		a := c.find(string(name.Bytes))
		if name.Kind != value.String || a == nil {
			return Call{}, errForm
		}
		a.IsText = true
	}
	if r.More() {
		return Call{}, errForm
	}
	return c, nil
}

// find returns the argument of this name, or nil.
func (c Call) find(name string) *Argument {
	for i := range c.Arguments {
		if c.Arguments[i].Name == name {
			return &c.Arguments[i]
		}
	}
	return nil
}

// ReadTexts replaces each text by the value of its JSON, if f would refuse the text for its type.
// It is for scripts that have their types checked. For language, see jsonvalue.For. names has
// core.Description.Named, and may be nil. The error is for a number with too many digits.
func (c Call) ReadTexts(language uint32, f core.Function, names *valuetype.Names) error {
	for i, name := range f.Parameters {
		a := c.find(name)
		if a == nil || !a.IsText || names.OrAny(f.Annotation(i).Type).Accepts(a.Value) {
			continue
		}
		r := value.NewReader(a.Value)
		text, _ := r.Next()
		data, err := jsonvalue.Exact(0).Parse(nil, text.Bytes)
		if err = jsonvalue.ErrorFor(language, err); err == nil {
			a.Value, a.IsText = jsonvalue.For(language, data), false
		} else if jsonvalue.IsRounded(err) {
			return fmt.Errorf("parameter %s: %w, to a parameter of the type string", name, err)
		}
	}
	return nil
}

// Bind returns the plain call of a function with these parameters; nil: their names are not known.
// A parameter without an argument gets nil. The error is a message for the client.
//
// Commands in the log are bound by this method, so its results and messages must not change.
func (c Call) Bind(parameters []string) ([]byte, error) {
	if parameters == nil && len(c.Arguments) > 0 {
		return nil, fmt.Errorf("the names of the parameters of %s are not known; send an array",
			c.Function)
	}
	count, size := 0, 16+len(c.Function)+len(parameters)
	for _, a := range c.Arguments {
		at := slices.Index(parameters, a.Name)
		if at < 0 {
			return nil, fmt.Errorf("%s has no parameter %.255s; parameters: %s", c.Function, a.Name,
				cmp.Or(strings.Join(parameters, ", "), "none"))
		}
		count, size = max(count, at+1), size+len(a.Value)
	}
	data := value.AppendString(value.AppendArray(make([]byte, 0, size), 1+count), c.Function)
	for _, name := range parameters[:count] {
		if a := c.find(name); a != nil {
			data = append(data, a.Value...)
		} else {
			data = value.AppendNil(data)
		}
	}
	return data, nil
}
