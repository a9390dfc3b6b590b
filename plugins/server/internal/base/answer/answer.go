// Package answer replies to the requests that a node answers by itself, outside its logs.
package answer

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// With replies with a value or an error. A *core.Failure becomes the result.
func With(r *core.Request, value []byte, err error) {
	reply := core.Reply{Result: core.Result{Value: value}, Err: err}
	if f, ok := errors.AsType[*core.Failure](err); ok {
		reply = core.Reply{Result: core.Result{Failure: f}}
	}
	r.Caller.Replied(r.Token, reply)
}

// All replies to all requests with an error.
func All(requests []core.Request, err error) {
	for i := range requests {
		requests[i].Caller.Replied(requests[i].Token, core.Reply{Err: err})
	}
}

// Refusal returns a failure with a formatted message.
func Refusal(code, format string, args ...any) *core.Failure {
	return &core.Failure{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Busy returns a core.ErrBusy with another text.
func Busy(text string) error { return busy(text) }

type busy string

func (e busy) Error() string      { return string(e) }
func (busy) Is(target error) bool { return target == core.ErrBusy }
