package core

import (
	"errors"
	"time"
)

// ExceedsShare reports whether a user may not hold own of a resource of which all users together
// hold used. Both include what the user asks for. The limit itself is the caller's to enforce.
//
// The last eighth of the limit is for users who hold at most 1/512 of it. Any other may hold six
// times what is free before that eighth. So a user who is alone gets 3/4 of the limit, and as the
// resource fills, whoever holds most is refused first.
func ExceedsShare(own, used, limit int64) bool {
	return own > limit/512 && own > 6*(limit-limit/8-used)
}

// WithRetryAfter returns an error that has the text of err and matches it, for a request that would
// be refused again within d. If d is not positive, it returns err.
func WithRetryAfter(err error, d time.Duration) error {
	if d <= 0 {
		return err
	}
	return &retryError{err, d}
}

// RetryAfter returns how long a client should wait before it repeats a request that was refused
// with err. Zero: that is not known.
func RetryAfter(err error) time.Duration {
	if e, ok := errors.AsType[*retryError](err); ok {
		return e.after
	}
	if f, ok := errors.AsType[*Failure](err); ok && f.Code == "keys_full" {
		return f.retryAfter()
	}
	return 0
}

type retryError struct {
	error
	after time.Duration
}

func (e *retryError) Unwrap() error { return e.error }
