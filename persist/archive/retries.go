package archive

import (
	"context"
	"errors"
	"time"
)

// retryLogPause is the least time between two lines of a node about retries.
const retryLogPause = time.Minute

// ErrNoAnswer is returned by a Bucket whose store cannot be reached, or keeps failing. It says
// nothing about the file.
var ErrNoAnswer = errors.New("the store is unavailable")

type retriesKey struct{}

// OnRetry returns a context for the methods of a Bucket, with which they call note before they
// repeat a request. Several goroutines may call it at the same time.
func OnRetry(ctx context.Context, note func(failure error)) context.Context {
	return context.WithValue(ctx, retriesKey{}, note)
}

// NoteRetry calls the function of OnRetry, if ctx has one. It is for a Bucket.
func NoteRetry(ctx context.Context, failure error) {
	if note, ok := ctx.Value(retriesKey{}).(func(error)); ok {
		note(failure)
	}
}

// logRetries returns a context in which retries are logged, and explain a stall in a report, unless
// that is nil.
func (s *Scheduler) logRetries(ctx context.Context, r *report) context.Context {
	return OnRetry(ctx, func(failure error) {
		if r != nil {
			r.retries(failure)
		}
		last := s.shared.retriedAt.Load()
		if (last == nil || time.Since(*last) >= retryLogPause) &&
			s.shared.retriedAt.CompareAndSwap(last, new(time.Now())) {
			s.log.Warn("repeating a request to the store of the backups", "err", failure)
		}
	})
}
