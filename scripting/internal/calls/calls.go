// Package calls finds the functions of a script that a request runs, without running it.
//
// Some reserved calls are wrappers: they carry calls of the script's functions. Access control,
// type checks and the estimate of growth all unwrap them by Functions. Package scripting has the
// table of all reserved calls, and executes them.
package calls

import (
	"iter"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Mark is the first byte of a reserved name. No script can declare such a name.
const Mark = '@'

// Function is a call of a command, a query or a route. It shares the memory of the request.
type Function struct {
	Name    []byte // of a route, its pattern; empty if Call cannot be read
	IsQuery bool
	Call    []byte // a plain call, one of package byname, or the request of a route
}

// layout says where a request has its functions.
type layout uint8

const (
	noFunction layout = iota
	whole             // the request is a plain call, or one by name
	command           // the first argument is an encoded command, plain or by name
	query             // the same for a query
	pattern           // the first argument is the pattern of a route
	items             // the request is a batch of plain calls
)

// Resume is the encoded command @fire("waiting"), from core.LevelBounds on. It runs the timers and
// the answers again that wait for room.
const Resume = "\x92\xa5@fire\xa7waiting"

// wrapper describes a reserved call that runs functions of the script. Wrappers do not nest, except
// as layout says: any other reserved name within one is a function that the script lacks.
type wrapper struct{ asCommand, asQuery layout }

var wrappers = map[string]wrapper{
	byname.Name:     {whole, whole},
	reserved.Wait:   {command, noFunction},
	reserved.Poll:   {noFunction, command},
	reserved.Follow: {noFunction, query},
	reserved.Route:  {pattern, pattern},
	batch.Name:      {items, items},
}

// Wrappers returns the names of the wrappers, in ascending order.
func Wrappers() []string { return slices.Sorted(maps.Keys(wrappers)) }

// IsReserved reports whether a name is reserved for the machine.
func IsReserved(name []byte) bool { return len(name) > 0 && name[0] == Mark }

// Name returns the name that a request begins with, in any encoding, or nil. It shares the memory
// of the request.
func Name(request []byte) []byte {
	name, _ := open(request)
	return name
}

// Functions yields the functions that a request runs if the machine accepts it, in order. It yields
// none for a reserved call that is no wrapper, and for a wrapper whose arguments cannot be read. It
// allocates only for a batch.
func Functions(request []byte, isQuery bool) iter.Seq[Function] {
	return func(yield func(Function) bool) { unwrap(request, isQuery, yield) }
}

func unwrap(request []byte, isQuery bool, yield func(Function) bool) {
	name, arguments := open(request)
	if !IsReserved(name) {
		yield(Function{name, isQuery, request})
		return
	}
	w := wrappers[string(name)]
	l := w.asCommand
	if isQuery {
		l = w.asQuery
	}
	switch l {
	case whole:
		yield(functionOf(request, isQuery))
	case command, query:
		if t, _ := arguments.Next(); t.Kind == value.String { // after an error, the kind is Nil
			yield(functionOf(t.Bytes, l == query))
		}
	case pattern:
		if t, _ := arguments.Next(); t.Kind == value.String {
			yield(Function{t.Bytes, isQuery, request})
		}
	case items:
		unwrapBatch(arguments, yield)
	}
}

func unwrapBatch(arguments value.Reader, yield func(Function) bool) {
	b := batch.Batch{Scopes: batch.MaxScopes}
	if b.Decode(arguments) != nil {
		return
	}
	for _, item := range b.Items {
		if item.Kind == batch.Want {
			continue
		}
		if !yield(Function{Name(item.Data), !item.Kind.IsCommand(), item.Data}) {
			return
		}
	}
}

// functionOf returns the function of a plain call, or of one by name.
func functionOf(call []byte, isQuery bool) Function {
	name, ok := byname.FunctionOf(call)
	if !ok {
		name = Name(call)
	}
	return Function{name, isQuery, call}
}

// open returns the name of a request, or nil, and a reader of its arguments.
func open(request []byte) (name []byte, arguments value.Reader) {
	r := value.NewReader(request)
	n, ok := r.Array()
	if !ok {
		if head, _ := r.Next(); head.Kind == value.Array {
			n = head.Len
		}
	}
	if n == 0 {
		return nil, r
	}
	if name, ok = r.Text(); !ok {
		t, _ := r.Next() // only a string has bytes
		name = t.Bytes
	}
	return name, r
}
