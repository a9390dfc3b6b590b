// Package ctxerr makes the errors that a context has caused match the error of that context.
//
// A deadline is watched by several timers: that of the context, that of a connection, and that of
// the node. Whichever fires first decides the error, so it is corrected where a call returns.
package ctxerr

import (
	"context"
	"errors"
	"time"
)

// Of is ctx.Err, but also reads the clock, because the timer of ctx may fire late.
func Of(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if end, ok := ctx.Deadline(); ok && !time.Now().Before(end) {
		return context.DeadlineExceeded
	}
	return nil
}

// Mark returns an error with the text of err that matches both err and end. It returns err itself
// if that is nil or matches end already, or if end is nil.
func Mark(err, end error) error {
	if err == nil || end == nil || errors.Is(err, end) {
		return err
	}
	return &marked{err, end}
}

type marked struct{ err, end error }

func (m *marked) Error() string   { return m.err.Error() }
func (m *marked) Unwrap() []error { return []error{m.err, m.end} }
