package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// httpError is an error that only HTTP has.
type httpError struct {
	status        int
	name, message string
}

// Error returns the message.
func (e *httpError) Error() string { return e.message }

func problem(status int, name, format string, args ...any) error {
	return &httpError{status, name, fmt.Sprintf(format, args...)}
}

// fail answers with an error.
func (x *exchange) fail(err error) {
	status, body := explain(err)
	if status == http.StatusServiceUnavailable {
		seconds := max(1, (core.RetryAfter(err)+time.Second-1)/time.Second)
		x.w.Header().Set("Retry-After", strconv.FormatInt(int64(seconds), 10))
	}
	if status == http.StatusUnauthorized { // with Basic, browsers would keep the password
		x.w.Header().Set("WWW-Authenticate", `Bearer realm="tidelock"`)
	}
	x.stateRefusalTime(err)
	x.server.node.Log.Debug("request failed", "method", x.request.Method, "path", x.request.URL.Path,
		"id", x.w.Header().Get("X-Request-Id"), "status", status, "err", err)
	if x.isForEventSource() && x.mayPass(status, err) {
		x.postpone(status, body)
		return
	}
	x.send(status, body)
}

// explain returns the status and the body for an error.
func explain(err error) (status int, body []byte) {
	var own *httpError
	var text bytes.Buffer
	if errors.As(err, &own) {
		_ = api.BodyAs(own.name, err).Print(&text) // a buffer takes everything
		return own.status, text.Bytes()
	}
	_ = api.BodyOf(err).Print(&text)
	return api.OutcomeOf(err).HTTP, text.Bytes()
}

// outcomeOf is api.OutcomeOf for the errors of this package too.
func outcomeOf(err error) api.Outcome {
	if own, ok := errors.AsType[*httpError](err); ok {
		return api.Outcome{Name: own.name, HTTP: own.status, Carried: api.No}
	}
	return api.OutcomeOf(err)
}
