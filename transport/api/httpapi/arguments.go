package httpapi

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// arguments are those of a call, each in canonical form: in order, or by the names of parameters.
type arguments struct {
	count int
	list  []byte // the encoded arguments, if there are no names
	named map[string][]byte

	isFromURL bool
}

// arguments reads the arguments of the request, from its body or else from its URL.
func (x *exchange) arguments() (a arguments, err error) {
	text, err := x.body()
	if err != nil {
		return a, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return x.parameters()
	}
	if x.only() != nil {
		return a, api.Malformed("arguments are in the body or in the URL, not in both")
	}
	data, err := jsonvalue.Arguments(nil, text)
	if err != nil {
		return a, api.Malformed("arguments: %v", err)
	}
	r := value.NewReader(data)
	head, err := r.Next()
	switch {
	case err != nil:
		return a, err
	case head.Kind == value.Array:
		return arguments{count: head.Len, list: data[r.Pos():]}, nil
	case head.Kind != value.Map:
		return a, api.Malformed("arguments must be an array, or an object with the names of parameters")
	}
	a.named = make(map[string][]byte, head.Len)
	for range head.Len {
		key, err := r.Next()
		start := r.Pos()
		if err == nil {
			err = r.Skip()
		}
		if err != nil {
			return a, err
		}
		a.named[string(key.Bytes)] = data[start:r.Pos()]
	}
	return a, nil
}

// parameters reads the parameters of the URL: name=text, or name:=JSON. Those that begin with @ are
// options.
func (x *exchange) parameters() (a arguments, err error) {
	for name, values := range x.params {
		if strings.HasPrefix(name, "@") {
			continue
		}
		bare, isJSON := strings.CutSuffix(name, ":")
		if n := len(x.params[bare]) + len(x.params[bare+":"]); n > 1 {
			return a, api.Malformed("parameter %s comes %d times", bare, n)
		}
		data := value.AppendString(nil, values[0])
		if isJSON {
			if data, err = jsonvalue.Parse(nil, []byte(values[0])); err != nil {
				return a, api.Malformed("parameter %s: %v", bare, err)
			}
		}
		if a.named == nil {
			a.named, a.isFromURL = map[string][]byte{}, true
		}
		a.named[bare] = data
	}
	return a, nil
}

// encode encodes the call of a function. parameters are the names of its parameters.
func (a *arguments) encode(function string, parameters []string) ([]byte, error) {
	if a.named == nil {
		data := value.AppendString(value.AppendArray(nil, 1+a.count), function)
		return append(data, a.list...), nil
	}
	count := 0
	for name := range a.named {
		at := slices.Index(parameters, name)
		if at < 0 {
			return nil, api.Malformed("%s has no parameter %s; parameters: %s", function, name,
				cmp.Or(strings.Join(parameters, ", "), "none"))
		}
		count = max(count, at+1)
	}
	data := value.AppendString(value.AppendArray(nil, 1+count), function)
	for _, name := range parameters[:count] {
		if argument, ok := a.named[name]; ok {
			data = append(data, argument...)
		} else {
			data = value.AppendNil(data)
		}
	}
	return data, nil
}

// parametersOf returns the names of the parameters of a function, and converts the arguments from
// the URL to their types.
func (x *exchange) parametersOf(a arguments, name string, isQuery bool) ([]string, error) {
	d, err := api.Describe(x.request.Context(), x.server.service)
	f, found := d.Find(name, isQuery)
	switch {
	case err != nil:
		return nil, err
	case d.Name == "" || found && f.Parameters == nil:
		return nil, api.Malformed("the names of the parameters of %s are not known; send an array", name)
	case !found:
		clear(a.named) // so that the machine says that there is no such function
	case d.ChecksTypes && a.isFromURL:
		x.convertText(a, f)
	}
	return f.Parameters, nil
}
