package gomachine

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/gocodec"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

var (
	contextType = reflect.TypeFor[Context]()
	errorType   = reflect.TypeFor[error]()

	signatureForm = quote.Pattern(
		`^([\w-]+)(?:\(\s*(\w+(?:\s*,\s*\w+)*)?\s*\))?(?:\s+((?s).*))?$`)
)

type functionKey struct {
	name    string
	isQuery bool
}

// function is a command or a query.
type function struct {
	core.Function
	code       reflect.Value
	parameters []reflect.Type // one for each name

	hasContext, hasResult, hasError bool
}

// newFunction checks a function of a machine whose state has the type state.
func newFunction(signature string, code any, state reflect.Type, isQuery bool) (*function, error) {
	parts := signatureForm().FindStringSubmatch(signature)
	if parts == nil || !script.IsName(parts[1]) {
		return nil, errors.New("a signature must be NAME(PARAMETER, …), optionally followed by a comment")
	}
	f := &function{code: reflect.ValueOf(code), Function: core.Function{
		Name: parts[1], IsQuery: isQuery, Doc: parts[3],
		Parameters: strings.Fields(strings.ReplaceAll(parts[2], ",", " ")),
	}}
	if f.code.Kind() != reflect.Func || f.code.IsNil() {
		return nil, fmt.Errorf("got %T, want a non-nil function", code)
	}
	if err := cmp.Or(f.readParameters(reflect.PointerTo(state)), f.readResults()); err != nil {
		return nil, err
	}
	source := runtime.FuncForPC(f.code.Pointer())
	f.File, f.Line = source.FileLine(source.Entry())
	f.File = path.Base(f.File)
	return f, nil
}

func (f *function) readParameters(receiver reflect.Type) error {
	in := slices.Collect(f.code.Type().Ins())
	if len(in) == 0 || in[0] != receiver {
		return fmt.Errorf("the first parameter of %v must be %v", f.code.Type(), receiver)
	}
	if f.hasContext = len(in) > 1 && in[1] == contextType; f.hasContext {
		in = in[1:]
	}
	f.parameters = in[1:]
	switch {
	case f.hasContext && f.IsQuery:
		return errors.New("a query cannot take a Context")
	case f.code.Type().IsVariadic():
		return errors.New("the function is variadic; use a slice parameter")
	case len(f.parameters) != len(f.Parameters):
		return fmt.Errorf("the signature names %d parameters, but %v has %d", len(f.Parameters),
			f.code.Type(), len(f.parameters))
	}
	for i, t := range f.parameters {
		if name := f.Parameters[i]; slices.Index(f.Parameters, name) < i {
			return fmt.Errorf("the parameter %s is named twice", name)
		}
		if t == contextType || t.Kind() == reflect.Interface && t.NumMethod() > 0 ||
			t.Kind() == reflect.Chan || t.Kind() == reflect.Func {
			return fmt.Errorf("a client cannot send a %v", t)
		}
		f.Annotations = append(f.Annotations, core.Annotation{Type: gocodec.Annotation(t, true)})
	}
	return nil
}

func (f *function) readResults() error {
	out := slices.Collect(f.code.Type().Outs())
	if f.hasError = len(out) > 0 && out[len(out)-1] == errorType; f.hasError {
		out = out[:len(out)-1]
	}
	if n := len(out); n > 0 && !f.hasError && out[n-1].Implements(errorType) {
		return fmt.Errorf("%v must declare its last result as error, not %v", f.code.Type(), out[n-1])
	}
	if len(out) > 1 || len(out) == 1 && out[0].Implements(errorType) {
		return fmt.Errorf("%v must return a result, an error, both or neither", f.code.Type())
	}
	if f.hasResult = len(out) == 1; f.hasResult {
		f.Result.Type = gocodec.Annotation(out[0], false)
	}
	return nil
}

// arguments decodes the arguments of a call. Missing ones are nil. The error is for the client.
func (f *function) arguments(request command, c script.Call) ([]reflect.Value, error) {
	if c.Arguments > len(f.parameters) {
		return nil, fmt.Errorf("%s takes %d arguments, got %d", f.Signature(), len(f.parameters),
			c.Arguments)
	}
	args, decode := make([]reflect.Value, len(f.parameters)), gocodec.DecodeArgument
	if request.ignoresJSON {
		decode = gocodec.DecodeArgumentIgnoringJSON
	}
	for i, t := range f.parameters {
		start, data := c.R.Pos(), value.AppendNil(nil)
		var err error
		if i < c.Arguments {
			err = c.R.Skip()
			data = request.data[start:c.R.Pos()]
		} else if !gocodec.HasNil(t) {
			return nil, fmt.Errorf("%s: %s is missing", f.Name, f.Parameters[i])
		}
		if err == nil {
			args[i], err = decode(data, t)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %w", f.Name, f.Parameters[i], err)
		}
	}
	if c.R.More() {
		return nil, errors.New("bytes behind the call")
	}
	return args, nil
}

// defect is a mistake of a function. Its cause may differ between nodes, so it is not part of the
// result of a command.
type defect struct {
	what  string
	cause any
	stack []byte
}

// call runs the function on a goroutine of its own, so that runtime.Goexit ends only that one.
func (f *function) call(
	state reflect.Value, ctx Context, args []reflect.Value,
) (r core.Result, d *defect) {
	done := make(chan struct{})
	go func() { // ends with the function
		defer close(done)
		hasReturned := false
		defer func() {
			if p := recover(); p != nil {
				d = &defect{"has panicked", p, debug.Stack()}
			} else if !hasReturned {
				d = &defect{"has not returned", "runtime.Goexit", debug.Stack()}
			}
		}()
		r, d = f.run(state, ctx, args)
		hasReturned = true
	}()
	<-done
	return r, d
}

func (f *function) run(
	state reflect.Value, ctx Context, args []reflect.Value,
) (core.Result, *defect) {
	in := []reflect.Value{state.Addr()}
	if f.hasContext {
		in = append(in, reflect.ValueOf(ctx))
	}
	out := f.code.Call(append(in, args...))
	if f.hasError && !out[len(out)-1].IsNil() {
		return failed(out[len(out)-1].Interface().(error)), nil
	}
	var result any
	if f.hasResult {
		result = out[0].Interface()
	}
	data, err := gocodec.AppendResult(nil, result)
	if err != nil {
		return core.Result{}, &defect{what: "has a result that cannot be encoded", cause: err}
	}
	if len(data) > value.MaxResultSize {
		return script.Failed(script.Limit, fmt.Sprintf("the result of %s: %v", f.Name,
			script.SizeError(value.MaxResultSize))), nil
	}
	return core.Result{Value: data}, nil
}

// failed returns the result for an error. Its message has the code only once, and is truncated like
// that of a script.
func failed(err error) core.Result {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok {
		return script.Failed(script.Error, err.Error())
	}
	message := strings.Replace(err.Error(), f.Error(), f.Message, 1)
	if f.Message == "" {
		message = strings.Trim(message, ": ")
	}
	return script.Failed(cmp.Or(f.Code, script.Error), message)
}
