package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/ctxerr"
)

// maxReasons bounds the endpoints whose errors a message repeats.
const maxReasons = 8

// endpointError is the error of the newest attempt at an endpoint.
type endpointError struct {
	endpoint *endpoint
	err      error
}

// recordError records the error of an attempt. A timeout does not replace a more specific error.
func (t *task) recordError(err error) {
	i := slices.IndexFunc(t.endpointErrors, func(o endpointError) bool { return o.endpoint == t.at })
	switch {
	case t.at == nil:
	case i < 0:
		t.endpointErrors = append(t.endpointErrors, endpointError{t.at, err})
	case saysMore(err) || !saysMore(t.endpointErrors[i].err):
		t.endpointErrors[i].err = err
	}
}

// saysMore reports whether an error is more specific than a timeout.
func saysMore(err error) bool {
	return !errors.Is(err, errExpired) && !errors.Is(err, context.Canceled) &&
		!errors.Is(err, context.DeadlineExceeded)
}

// unavailable is an ErrUnavailable whose message begins with the reason: if there is no leader, the
// nodes that know none; then the errors of the other endpoints.
type unavailable struct {
	text   string
	causes []error
}

// Error gives the reason.
func (e *unavailable) Error() string { return e.text }

// Unwrap returns ErrUnavailable and the error of each endpoint.
func (e *unavailable) Unwrap() []error { return e.causes }

// unavailable is the error of a task that no endpoint could carry out in time. end is why the
// client stops trying, or nil for the deadline.
func (c *Client) unavailable(t *task, end error) error {
	c.mu.Lock()
	endpoints := max(len(c.endpoints.rotation), len(t.endpointErrors))
	machine := c.endpoints.machine
	c.mu.Unlock()
	var leaderless, others []string
	causes := []error{ErrUnavailable}
	if end != nil {
		causes = append(causes, end)
	}
	for _, o := range t.endpointErrors {
		if notLeader := (*NotLeader)(nil); errors.As(o.err, &notLeader) && notLeader.Leader == 0 {
			leaderless = append(leaderless, o.endpoint.address)
			causes = slices.Insert(causes, 1, o.err)
			if e, ok := errors.AsType[withReason](o.err); ok {
				others = append(others, o.endpoint.address+": "+e.reason)
			}
			continue
		}
		causes = append(causes, o.err)
		if text := o.err.Error(); !slices.Contains(others, text) {
			others = append(others, text)
		}
	}
	text := ErrUnavailable.Error()
	if len(leaderless) > 0 {
		text = fmt.Sprintf("no leader: %s (%s)", reachable(len(leaderless), endpoints),
			strings.Join(first(leaderless), ", "))
	}
	if len(leaderless) > 0 && machine != "" {
		text = "machine " + machine + " has " + text
	}
	if end != nil {
		others = slices.Insert(others, 0, end.Error())
	}
	if len(others) > 0 {
		text += ": " + strings.Join(first(others), "; ")
	}
	return &unavailable{text, causes}
}

// reachable says how many of the nodes have answered.
func reachable(n, all int) string {
	text := fmt.Sprintf("%d of %d nodes %s reachable", n, all, english.PluralWord(n, "is", "are"))
	if n < all {
		return "only " + text
	}
	return text
}

// first returns the beginning of a list, with the number of elements left out.
func first(list []string) []string {
	if n := len(list); n > maxReasons {
		return append(list[:maxReasons:maxReasons], fmt.Sprintf("and %d more", n-maxReasons))
	}
	return list
}

// unknownOutcome is the error of a task that an earlier attempt may have carried out. It names the
// last error end as well, but does not wrap it: ErrUnavailable would promise that nothing was
// carried out.
func (t *task) unknownOutcome(end error) error {
	if !errors.Is(end, ErrUnavailable) && !errors.Is(end, ErrRestored) {
		return t.unknown
	}
	return &UnknownOutcome{
		Endpoint: t.unknown.Endpoint, Err: fmt.Errorf("%v; before that: %w", end, t.unknown.Err),
	}
}

// end returns the error of ctx if that has ended the task, or nil. A task gives up shortly before
// the deadline if there is no time for another attempt.
func (t *task) end(ctx context.Context) error {
	if _, hasDeadline := ctx.Deadline(); hasDeadline && t.isOutOfTime {
		return cmp.Or(ctx.Err(), context.DeadlineExceeded)
	}
	return ctxerr.Of(ctx)
}

// interrupted makes an error that reports the lack of an answer also match end, which is the error
// of a context or nil. An answer stays as it is, even if it has come at the last moment.
func interrupted(err, end error) error {
	if unknown, ok := err.(*UnknownOutcome); ok && end != nil { // callers may assert the type
		return &UnknownOutcome{Endpoint: unknown.Endpoint, Err: ctxerr.Mark(unknown.Err, end)}
	}
	if errors.Is(err, ErrUnavailable) || errors.Is(err, core.ErrUnknownOutcome) {
		return ctxerr.Mark(err, end)
	}
	return err
}

// expiredError is what errExpired wraps.
type expiredError struct{}

func (expiredError) Error() string { return "no answer in time" }

// Timeout is the method by which package net marks such errors.
func (expiredError) Timeout() bool { return true }
