package language

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// refusal is an error that a built-in function or a library has raised for malformed input. Unlike
// the message of fail, its message was not written for clients, and may quote stored data.
type refusal struct {
	function string     // such as time.parse
	place    string     // "file:line:"
	message  string     // as raised; without a table, a part of it
	table    *lua.Table // what was raised; nil: a string that begins with place
}

// blamer raises the errors for malformed input, and reports the one that ends a call.
type blamer struct{ *interpreter }

// refuseInput raises bad_arguments for malformed input of a function, which may be a library's.
func (s blamer) refuseInput(f *lua.Frame, function, problem string, isLibrary bool) {
	place, message := f.Where(), function+": "+problem
	if s.Rules.Blame && isLibrary {
		message = place + " " + message
	}
	t := s.interpreter.newFailure(f, lua.String(script.BadArguments), lua.String(message))
	s.remember(refusal{function, place, message, t})
	f.Raise(lua.FromTable(t))
}

// refuseText is refuseInput for a decoder that raises a string without lua.Rules.Blame. Scripts
// that catch its error use that as a string, so the failure still works as one.
func (s blamer) refuseText(f *lua.Frame, function string, err error) {
	if !s.Rules.Blame || errors.Is(err, script.ErrLimit) {
		s.raise(f, function+": ", err)
	}
	place := f.Where()
	message := place + " " + function + ": " + err.Error()
	f.Charge(40+len(message)/4, 256+len(message))
	t := s.interpreter.newFailure(f, lua.String(script.BadArguments), lua.String(message))
	t.SetTag(lua.TextTag)
	s.remember(refusal{function, place, message, t})
	f.Raise(lua.FromTable(t))
}

// noteMalformed precedes an error that is a string and contains problem. pcall gets that string,
// but a call that ends with it fails with bad_arguments.
func (s blamer) noteMalformed(f *lua.Frame, function, problem string) {
	if s.Rules.Blame {
		f.Charge(20, 128+len(problem))
		s.remember(refusal{function: function, place: f.Where(), message: problem})
	}
}

// remember keeps a refusal until the call ends, since the script may catch it and raise it later.
// An Evaluator may catch millions, and reveals nothing by their messages.
func (s blamer) remember(r refusal) {
	if s.function != "" && s.evaluated == nil {
		s.refusals = append(s.refusals, r)
	}
}

// is reports whether a raised value is the refusal, and the script has not replaced its message.
func (r *refusal) is(raised lua.Value) bool {
	if r.table != nil {
		message := r.table.Field("message")
		return raised.Table() == r.table && message.IsString() && message.Text() == r.message
	}
	if !raised.IsString() {
		return false
	}
	rest, ok := strings.CutPrefix(raised.Text(), r.place)
	return ok && strings.Contains(script.Clip(rest, len(r.message)+maxAround), r.message)
}

// maxAround is the number of bytes that may precede the problem in the message of a refusal.
const maxAround = 256

// uncaught is failure for the error that has ended the invoked function, or allow.
func (s blamer) uncaught(err error) core.Result {
	result := s.failure(err)
	if raised, ok := errors.AsType[*lua.Error](err); ok && !raised.Limit {
		if r, ok := s.find(raised.Value); ok {
			return s.refused(r, result.Failure)
		}
	}
	return result
}

// find returns the refusal of the running call that has raised a value.
func (s blamer) find(raised lua.Value) (_ refusal, ok bool) {
	for _, r := range slices.Backward(s.refusals) {
		if r.is(raised) {
			return r, true
		}
	}
	return refusal{}, false
}

// refused records the refusal that has ended a call with f, and returns what its caller gets.
func (s blamer) refused(r refusal, f *core.Failure) core.Result {
	if r.table == nil {
		f.Code = script.BadArguments
	}
	// No client has sent the input of a timer or a callback, and only a crash holds such a call.
	if s.Rules.Blame && s.kind == script.Command && s.IsTimer {
		f.Code = script.Error
	}
	if f.Code == script.Error {
		return core.Result{Failure: f}
	}
	place, text := strings.TrimSuffix(r.place, ":"), strings.TrimPrefix(f.Message, r.place+" ")
	switch {
	case s.Counter != nil:
		s.Counter.Malformed(f.Code, place, text, s.vm.Traceback())
	case s.isRoute && s.isHeard(): // a test
		s.output(script.Output{Place: place, Text: text})
	}
	if s.isRoute { // no session or idempotency key stores this, so it holds in version 8 too
		f.Message = r.function + ": malformed input"
	}
	return core.Result{Failure: f}
}
