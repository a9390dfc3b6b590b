package libraries

import (
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Usage describes the arguments of a function, which count from 0.
type Usage struct {
	Most    int            // it refuses more arguments
	Choices map[int]Choice // the arguments that are one of some names
	Fields  map[int]Choice // the arguments that are tables with some names as keys
	Result  any            // of an example, as value.ToAny returns it; nil if there are several
}

// Choice has the names that a function accepts in one place.
type Choice struct {
	What    string // such as hash
	Names   []string
	MayGrow bool // a cluster may know further names
}

// choiceError is the error for a name that is not in a Choice.
type choiceError struct {
	error
	Choice
}

// countError is the error for too many arguments.
type countError struct {
	error
	most int
}

// UsageOf returns the usage of a function of a built-in library. It learns it from the errors with
// which the function refuses changed examples, so it cannot differ from what the function does.
func UsageOf(l core.Library, function string) *Usage {
	const tooMany, unknown = 16, "?"
	u := &Usage{Most: math.MaxInt, Choices: map[int]Choice{}, Fields: map[int]Choice{}}
	f := l.Functions[function]
	for _, e := range l.Examples {
		if e.Function != function {
			continue
		}
		result, err := callWith(f, e.Arguments, len(e.Arguments), nil)
		if err != nil {
			continue
		}
		u.Result, _ = value.ToAny(result)
		_, err = callWith(f, e.Arguments, tooMany, true)
		if count, ok := errors.AsType[countError](err); ok {
			u.Most = count.most
		}
		for i := range min(u.Most, tooMany) {
			_, err = callWith(f, e.Arguments, i, unknown)
			if c, ok := errors.AsType[choiceError](err); ok {
				u.Choices[i] = c.Choice
			} else if errors.Is(err, unknownZone([]byte(unknown))) && u.Choices[i].Names == nil {
				zones := append(slices.Sorted(maps.Keys(baseRegistry())), defaultZone)
				u.Choices[i] = Choice{"zone", zones, true}
			}
			_, err = callWith(f, e.Arguments, i, table{unknown: 1})
			if c, ok := errors.AsType[choiceError](err); ok {
				u.Fields[i] = c.Choice
			}
		}
	}
	return u
}

// callWith calls a function with v in place of argument i, or without a change if v is nil.
func callWith(f core.LibraryFunction, arguments []any, i int, v any) ([]byte, error) {
	if v != nil {
		arguments = append(slices.Clone(arguments), make([]any, max(0, i+1-len(arguments)))...)
		arguments[i] = v
	}
	encoded, err := value.FromAny(nil, arguments)
	if err != nil {
		return nil, err
	}
	return f.Call(nil, encoded)
}
