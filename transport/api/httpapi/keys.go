package httpapi

import (
	"strconv"

	"github.com/tidelock-raft/tidelock/core/session"
)

// readKey reads the idempotency key and its age. The response to a request with a key says how long
// keys are kept.
func (x *exchange) readKey() error {
	err := x.options.SetKeyAndAge(x.request.Header)
	if x.options.Key != "" {
		x.w.Header().Set("Raft-Keeps-Keys", strconv.Itoa(session.KeyTime/1e9))
	}
	return err
}

// stateRefusalTime adds the time at which a key was refused for its age, if err says so.
func (x *exchange) stateRefusalTime(err error) {
	if f := failureOf(err); f != nil {
		if at, ok := session.TimeOfRefusal(f); ok {
			x.w.Header().Set("Raft-Refused-At", strconv.FormatInt(at.Unix(), 10))
		}
	}
}
