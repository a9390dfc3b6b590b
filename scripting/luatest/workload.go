package luatest

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// ErrNoWorkload is returned for a file that has only tests.
var ErrNoWorkload = errors.New("luatest: the file has no workload")

// Call is a command with its arguments, as scripting.EncodeCall takes them, or a request to a
// route; see IsRequest.
type Call struct {
	Command string
	Args    []any
}

// String formats the call as a test has it.
func (c Call) String() string {
	if r := c.request(); r != nil {
		return "t.request" + showCall(r.line, r.options)
	}
	return "t.call" + showCall(c.Command, c.Args)
}

// Encode encodes the call as a command, in the form that every version of the language takes.
func (c Call) Encode() ([]byte, error) { return c.EncodeIn(scripting.OldestLanguage) }

// EncodeIn is Encode for a script in a version of the language; see scripting.EncodeCallIn.
func (c Call) EncodeIn(language uint32) ([]byte, error) {
	if r := c.request(); r != nil {
		return r.data, nil
	}
	return scripting.EncodeCallIn(language, c.Command, c.Args...)
}

// Workload draws commands. It is not safe for concurrent use.
type Workload struct {
	file   *File
	suite  *suite
	random lua.Value
	last   *Call
	user   caller // the caller of the last call
	recent *results
}

// HasWorkload reports whether the file has a workload.
func (f *File) HasWorkload() bool { return f.workload }

// Workload returns the workload of the file. It draws only from source: equal sources give equal
// calls. The error is ErrNoWorkload if there is none.
func (f *File) Workload(source rand.Source) (*Workload, error) {
	if !f.workload {
		return nil, ErrNoWorkload
	}
	s, err := f.open()
	if err != nil {
		return nil, err
	}
	return &Workload{
		file: f, suite: s, random: randomOf(rand.New(source)), last: &Call{}, recent: &results{},
	}, nil
}

// Next draws a call for a time of the log, in milliseconds. It returns a *Failure if the workload
// raises an error or does not return a call.
func (w *Workload) Next(now int64) (Call, error) {
	line := w.file.workloadLine
	result, err := w.suite.vm.Call(w.suite.workload, w.random, lua.Number(float64(now)),
		w.recentResults())
	if err != nil {
		return Call{}, w.suite.failure(w.file, err, line)
	}
	call, err := w.toCall(result)
	if err == nil {
		_, err = call.Encode()
	}
	if err != nil {
		return Call{}, &Failure{fmt.Sprintf("%s:%d", w.file.Path, line),
			fmt.Sprintf("the workload returned %s: %v", w.suite.shown(result), err)}
	}
	w.last = &call
	return call, nil
}

// User returns the user who makes the call that Next has returned last: its field user. It is empty
// for a call without one.
func (w *Workload) User() string { return w.user.name }

// Claims returns the field claims of that call as a JSON object, or an empty string.
func (w *Workload) Claims() string { return w.user.claims }

// toCall reads {command, arguments..., user = name, claims = table}. Arguments may be nil. It also
// reads the result of request.
func (w *Workload) toCall(v lua.Value) (Call, error) {
	s, t := w.suite, v.Table()
	w.user = caller{}
	if args, ok := requestIn(v); ok {
		return s.toRequest(w.file.routes, args[0], args[1])
	}
	if t == nil {
		return Call{}, errors.New("a call is a table of a command and its arguments")
	}
	name := t.Index(1)
	if !name.IsString() || strings.HasPrefix(name.Text(), "@") {
		return Call{}, errors.New("a call begins with the name of a command")
	}
	c := Call{Command: strings.Clone(name.Text())}
	var err error
	if w.user, err = s.callerOf(t.Field("user"), t.Field("claims")); err != nil {
		return Call{}, err
	}
	for k, v := range t.All {
		if k.IsString() && (k.Text() == "user" || k.Text() == "claims") {
			continue
		}
		index, whole := value.Integer(k.Float())
		if !k.IsNumber() || !whole || index < 1 || index > 1+scripting.MaxArguments {
			return Call{}, fmt.Errorf("a call cannot have the key %s", s.shown(k))
		}
		if index == 1 {
			continue
		}
		if missing := int(index) - 1 - len(c.Args); missing > 0 {
			c.Args = append(c.Args, make([]any, missing)...)
		}
		if c.Args[index-2], err = s.toGo(v); err != nil {
			return Call{}, err
		}
	}
	return c, nil
}

// toGo converts a Lua value to an argument of value.FromAny.
func (s *suite) toGo(v lua.Value) (any, error) {
	b, err := s.values.EncodeExact(v)
	if err != nil {
		return nil, err
	}
	return value.ToAny(b)
}

// randomOf returns the function random that workloads and services get.
func randomOf(rng *rand.Rand) lua.Value {
	return lua.FromNative(func(f *lua.Frame, args []lua.Value) []lua.Value {
		return draw(rng, f, args)
	})
}

// draw is that function: random() is from 0 up to 1, random(n) an integer from 1 to n, random(lo,
// hi) one from lo to hi, and random(list) an element.
func draw(rng *rand.Rand, f *lua.Frame, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		return f.Give(lua.Number(rng.Float64()))
	}
	if list := args[0].Table(); list != nil {
		if list.Len() == 0 {
			f.Raisef("random: the list is empty")
		}
		return f.Give(list.Index(1 + rng.IntN(list.Len())))
	}
	bounds := [2]int64{1, 1}
	for i, v := range args {
		n, whole := value.Integer(v.Float())
		if !v.IsNumber() || !whole || i > 1 {
			f.Raisef("random: argument %d must be an integer; the forms are random(), random(n), "+
				"random(lo, hi) and random(list)", i+1)
		}
		bounds[i] = n
	}
	lo, hi := bounds[0], bounds[1]
	if len(args) == 1 {
		lo, hi = 1, lo
	}
	if hi < lo {
		f.Raisef("random: there is no integer from %d to %d", lo, hi)
	}
	return f.Give(lua.Number(math.Min(float64(lo+rng.Int64N(hi-lo+1)), value.MaxInteger)))
}
