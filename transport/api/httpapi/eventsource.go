package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

// The EventSource of a browser connects again after a stream has ended, but never after another
// status than 200 or another type than streamType (HTML, section 9.2.3). So it gets each refusal
// that can pass as a stream without events.

const (
	streamType = "text/event-stream"
	// errorRetryMS replaces retryMS after the status 500, whose request may have been expensive.
	errorRetryMS = 10_000
)

// isForEventSource reports whether a request is for a stream, and may be that of an EventSource.
// It needs no route, because some requests are refused before they have one.
func (x *exchange) isForEventSource() bool {
	r := x.request
	if r.Method != http.MethodGet || r.Header.Get("Accept") != streamType {
		return false
	}
	_, path, isNamed := cutMachine(r.URL.Path)
	if !isNamed {
		path = strings.TrimPrefix(path, "/v1")
	}
	return strings.HasPrefix(path, "/watch") ||
		strings.HasPrefix(path, "/queries/") && isFollowed(r.URL.Query())
}

// mayPass reports whether a request that is refused with a status may succeed unchanged later.
func (x *exchange) mayPass(status int, err error) bool {
	switch status {
	case http.StatusUnauthorized:
		return login.IsProvisional(err)
	case http.StatusNotFound:
		return errors.Is(err, core.ErrNoGroup) // the replica has moved
	case http.StatusMisdirectedRequest:
		return x.server.id == 0 || !errors.Is(err, api.ErrWrongNode) // a gateway may reach it later
	}
	return status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// postpone answers with a stream that has the body of an error as a comment, and says when to
// connect again.
func (x *exchange) postpone(status int, body []byte) {
	ms := retryMS
	if seconds, err := strconv.Atoi(x.w.Header().Get("Retry-After")); err == nil {
		ms = max(ms, 1000*seconds)
	} else if status == http.StatusInternalServerError {
		ms = errorRetryMS
	}
	x.w.Header().Del("WWW-Authenticate")
	s := &stream{exchange: x}
	s.begin()
	_ = s.write(fmt.Appendf(nil, "retry: %d\n\n: %s\n", ms, body)) // the stream ends in any case
}

// outlasts reports whether a failure of a followed query is an event even as the first answer. An
// EventSource would have had it as one if its connection had not broken.
func (x *exchange) outlasts(f *core.Failure) bool {
	return x.isForEventSource() &&
		(x.from() != "" || api.OutcomeOf(f).HTTP == http.StatusUnprocessableEntity)
}
