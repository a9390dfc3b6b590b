package routes

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// reason says why the node has answered a request in place of the script.
type reason uint8

const (
	notFound reason = iota
	wrongMethod
	tooLarge
	unsigned
	wrongOrigin
	noWebhook
	malformed
	stalled
	tooMany
	unavailable
	unknownOutcome
	replyLost
	keyReused
	keyForgotten
)

// reasons has the status and the code of each reason.
var reasons = [...]struct {
	status    int
	code      string
	isByTable bool // another table of routes might accept the request
}{
	notFound:       {http.StatusNotFound, "not_found", true},
	wrongMethod:    {http.StatusMethodNotAllowed, "method_not_allowed", true},
	tooLarge:       {http.StatusRequestEntityTooLarge, "too_large", true},
	unsigned:       {http.StatusUnauthorized, "bad_signature", true},
	wrongOrigin:    {http.StatusForbidden, "cross_origin", true},
	noWebhook:      {http.StatusServiceUnavailable, "no_webhook", true},
	malformed:      {http.StatusBadRequest, "malformed", false},
	stalled:        {http.StatusRequestTimeout, "stalled", false},
	tooMany:        {http.StatusTooManyRequests, "rate", false},
	unavailable:    {http.StatusServiceUnavailable, "unavailable", false},
	unknownOutcome: {http.StatusGatewayTimeout, "timeout", false},
	replyLost:      {http.StatusInternalServerError, "reply_lost", false},
	keyReused:      {http.StatusUnprocessableEntity, "key_reused", false},
	keyForgotten:   {http.StatusConflict, "key_forgotten", false},
}

// refusal is an answer of the node. Strangers read its message, so that says nothing about the
// cluster.
type refusal struct {
	reason  reason
	message string
	allow   string        // the methods, for wrongMethod
	wait    time.Duration // for Retry-After; zero: none
	cause   error         // for the log; may be nil
}

func refuse(r reason, format string, args ...any) *refusal {
	return &refusal{reason: r, message: fmt.Sprintf(format, args...)}
}

// overRate returns the refusal of a request that has to wait, or nil if it need not.
func overRate(wait time.Duration) *refusal {
	if wait == 0 {
		return nil
	}
	return &refusal{reason: tooMany, message: "too many requests", wait: wait}
}

// notServed returns the refusal of a request that was not carried out, and may be repeated.
func notServed(cause error) *refusal {
	return &refusal{
		reason: unavailable, message: "the request was not carried out; try again", cause: cause,
		wait: max(core.RetryAfter(cause), time.Second),
	}
}

// lacksRoom reports whether an error says that the machine, a disk or the memory is full.
func lacksRoom(err error) bool {
	return err != nil && api.OutcomeOf(err).HTTP == http.StatusInsufficientStorage
}

// noSlot returns the refusal of a request whose connection the port has no room for.
func noSlot() *refusal {
	f := notServed(errNoSlot)
	f.message = "too many connections"
	return f
}

// refusalOf returns the refusal for an error of a request that was submitted.
func refusalOf(err error) *refusal {
	switch carried := api.OutcomeOf(err).Carried; {
	case errors.Is(err, core.ErrTooLarge):
		return &refusal{reason: tooLarge, message: "the request is too large", cause: err}
	case carried == api.No:
		return notServed(err)
	case carried == api.Yes:
		return &refusal{reason: replyLost, cause: err,
			message: "the request was carried out, but the node has no free capacity for the response"}
	}
	return &refusal{reason: unknownOutcome, cause: err,
		message: "the request may or may not have been carried out"}
}

func (f *refusal) response() reserved.RouteResponse {
	r := reserved.RouteResponse{Status: reasons[f.reason].status, Headers: [][2]string{
		{"Content-Type", "application/json"}, {"Cache-Control", "no-store"},
		{"X-Content-Type-Options", "nosniff"},
	}}
	r.Body, _ = json.Marshal(map[string]string{"code": reasons[f.reason].code, "message": f.message})
	if f.allow != "" {
		r.Headers = append(r.Headers, [2]string{"Allow", f.allow})
	}
	if f.wait > 0 {
		seconds := int((f.wait + time.Second - 1) / time.Second)
		r.Headers = append(r.Headers, [2]string{"Retry-After", strconv.Itoa(seconds)})
	}
	return r
}
