package s3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

const (
	// patience is how long a request is repeated after its first failure since any progress.
	patience = 30 * time.Second
	// busyPatience replaces it while the store asks for fewer requests.
	busyPatience = 2 * time.Minute
	// The pause between two attempts doubles within these bounds. Up to half of it is left out at
	// random, so that parallel requests spread.
	minPause, maxPause = 100 * time.Millisecond, 2 * time.Second
)

// The codes with which stores throttle, those of other passing failures whose status does not show
// that, and those that tell the library the region of the bucket.
var (
	busyCodes = []string{
		"SlowDown", "SlowDownRead", "SlowDownWrite", "Throttling", "ThrottlingException",
		"RequestLimitExceeded", "RequestThrottled",
	}
	passingCodes = []string{
		"RequestTimeout", "RequestError", "InternalError", "ServiceUnavailable", "BadDigest",
		"IncompleteBody", "OperationAborted",
	}
	regionCodes = []string{minio.AuthorizationHeaderMalformed, minio.InvalidRegion, minio.AccessDenied}
)

// attempts holds the failures of one operation since its last progress.
type attempts struct {
	bucket     *Bucket
	verb, name string

	since     time.Time // of the first failure; zero: there is none
	last      error
	pause     time.Duration
	silences  int
	hasRegion bool // an answer has named the region
}

// retry calls do until it succeeds, or attempts.wait returns an error.
func (b *Bucket) retry(
	ctx context.Context, verb, name string, do func(context.Context) error,
) error {
	a := attempts{bucket: b, verb: verb, name: name}
	return a.run(ctx, do)
}

func (a *attempts) run(ctx context.Context, do func(context.Context) error) error {
	for {
		err := do(withSilences(ctx, a.silences))
		if err == nil {
			return nil
		}
		if err := a.wait(ctx, err); err != nil {
			return err
		}
	}
}

// progressed forgets the failures.
func (a *attempts) progressed() { a.since, a.pause, a.silences = time.Time{}, 0, 0 }

// wait pauses after a failure. It returns an error if no further attempt is to follow.
//
// That error never wraps one of the connection: a reader would take io.ErrUnexpectedEOF for the end
// of the file, and so for damage.
func (a *attempts) wait(ctx context.Context, failure error) error {
	if ctx.Err() != nil {
		return a.interrupted(ctx)
	}
	answer, _ := errors.AsType[minio.ErrorResponse](failure)
	if answer.Region != "" && !a.hasRegion && slices.Contains(regionCodes, answer.Code) {
		a.hasRegion = true
		return nil
	}
	limit := a.bucket.patienceWith(failure)
	if limit == 0 {
		return final{failure}
	}
	a.last = failure
	if a.since.IsZero() {
		a.since = time.Now()
	}
	if errors.As(failure, new(silence)) {
		a.silences++
	}
	if waited := time.Since(a.since); waited >= limit {
		if errors.Is(failure, ErrNoCredentials) {
			return failure
		}
		return fmt.Errorf("%w for %v: %s", archive.ErrNoAnswer, waited.Round(time.Second),
			describe(failure))
	}
	archive.NoteRetry(ctx, fmt.Errorf("%s s3://%s: %s", a.verb,
		path.Join(a.bucket.name, a.bucket.prefix, a.name), describe(failure)))
	a.pause = min(max(2*a.pause, minPause), maxPause)
	if sleep.For(ctx, a.pause-rand.N(a.pause/2)) != nil {
		return a.interrupted(ctx)
	}
	return nil
}

// interrupted returns the error for an operation whose context has ended.
func (a *attempts) interrupted(ctx context.Context) error {
	if a.since.IsZero() {
		return ctx.Err()
	}
	return fmt.Errorf("%w after: %s", ctx.Err(), describe(a.last))
}

// patienceWith returns how long an operation that fails in this way is repeated.
func (b *Bucket) patienceWith(failure error) time.Duration {
	if e, ok := errors.AsType[*roleError](failure); ok {
		return e.patience
	}
	answer, isAnswer := errors.AsType[minio.ErrorResponse](failure)
	status := answer.StatusCode
	switch {
	case !isAnswer && isLasting(failure):
		return 0
	case !isAnswer:
		return patience
	case status == http.StatusTooManyRequests || slices.Contains(busyCodes, answer.Code):
		return busyPatience
	case answer.Code == "ExpiredToken" && b.role != nil:
		b.keys.Expire()
		return patience
	case status == http.StatusNotImplemented:
		return 0
	case status >= 499 || status == http.StatusRequestTimeout || // 499 is a timeout of nginx
		slices.Contains(passingCodes, answer.Code):
		return patience
	}
	return 0
}

// isLasting reports whether a failure other than an answer would only happen again.
func isLasting(failure error) bool {
	name, _ := errors.AsType[*net.DNSError](failure)
	return name != nil && name.IsNotFound || errors.Is(failure, http.ErrSchemeMismatch) ||
		errors.As(failure, new(*tls.CertificateVerificationError)) ||
		errors.Is(failure, errChanged) || errors.Is(failure, errEndless)
}

// describe returns the text of a failure, with the code of an answer and without the URL.
func describe(failure error) string {
	if answer, ok := errors.AsType[minio.ErrorResponse](failure); ok {
		return fmt.Sprintf("%.100s (%.300s)", answer.Code, answer.Error())
	}
	if e, ok := failure.(*url.Error); ok {
		failure = e.Err
	}
	return failure.Error()
}

// final is a failure that is not repeated.
type final struct{ error }

// Unwrap returns the failure.
func (f final) Unwrap() error { return f.error }

// Is tells a missing file, a cold one and a refusal from a store that cannot be used at all.
func (f final) Is(target error) bool {
	answer, isAnswer := errors.AsType[minio.ErrorResponse](f.error)
	switch {
	case answer.Code == minio.NoSuchKey:
		return target == fs.ErrNotExist
	case answer.Code == minio.InvalidObjectState:
		return target == archive.ErrCold
	case answer.StatusCode == http.StatusForbidden:
		return target == fs.ErrPermission
	case errors.Is(f.error, errChanged):
		return false
	}
	return target == archive.ErrNoAnswer && (!isAnswer || answer.Code == "ExpiredToken")
}
