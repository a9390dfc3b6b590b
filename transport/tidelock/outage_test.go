package tidelock

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// scripted is a connection whose streams end with the results of a function.
type scripted struct {
	*Client
	end func() error
}

func (s scripted) stream(context.Context, reader) error { return s.end() }

func (scripted) keepIdentity(ctx context.Context) context.Context { return ctx }

var errTimedOut = fmt.Errorf("%w: %w: %w", ErrStalled, ErrUnavailable, context.DeadlineExceeded)

func TestWatchTriesToStartUntilTheDeadline(t *testing.T) {
	patient, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for ctx, want := range map[context.Context]error{
		patient: core.ErrClosed, expired: ErrUnavailable, t.Context(): ErrUnavailable,
	} {
		ends := []error{errTimedOut, errTimedOut, errBreak, core.ErrClosed}
		c := scripted{end: func() (err error) { err, ends = ends[0], ends[1:]; return err }}
		var got error
		for _, got = range Watch[int](ctx, c, "a") {
		}
		if !errors.Is(got, want) || errors.Is(got, ErrStalled) {
			t.Errorf("%v: got %v, want %v", ctx, got, want)
		}
	}
}

// direct is a connection that reads without streams.
type direct struct{ *Client }

func (direct) stream(ctx context.Context, read reader) error { return read(ctx, nil) }

func TestStallMatchesNoErrorThatEndsAStream(t *testing.T) {
	var got error
	l := loop[int]{body: func(_ int, err error) bool { got = err; return false }}
	l.run(t.Context(), direct{}, func(context.Context, *api.Streams) error { return errTimedOut })
	if !errors.Is(got, ErrStalled) || errors.Is(got, context.DeadlineExceeded) ||
		errors.Is(got, ErrUnavailable) || got.Error() != errTimedOut.Error() {
		t.Errorf("got %v, want only ErrStalled, with the text of the cause", got)
	}
}
