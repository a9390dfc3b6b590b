package webhook

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// forgetTime is the time after the last failure until the status no longer has it.
	forgetTime = time.Hour
	// rateTime is forgetTime for an exceeded rate. A success does not end that streak, because some
	// deliveries pass in every second.
	rateTime = 5 * time.Second
	// unservedTime is the least time between two warnings of a delivery with the status 503.
	unservedTime = time.Minute
)

// errTooLarge is the failure of a request that was too large to be verified.
var errTooLarge = errors.New("the body is too large")

// streak is a sequence of failures.
type streak struct {
	count       int
	first, last core.Instant
	reason      string        // of the last
	lasts       time.Duration // after the last
}

// at returns the streak, or an empty one if it is over.
func (s streak) at(now core.Instant) streak {
	if time.Duration(now-s.last) > s.lasts {
		return streak{}
	}
	return s
}

func (s *streak) add(now core.Instant, reason string, lasts time.Duration) {
	*s = s.at(now)
	if s.count == 0 {
		s.first = now
	}
	s.count, s.last, s.reason, s.lasts = s.count+1, now, reason, lasts
}

func (s streak) status() (count int, ms int64, reason string) {
	return s.count, time.Duration(s.last - s.first).Milliseconds(), s.reason
}

// recordCheck notes the outcome of a check. Anyone can send a request without a signature, so that
// counts only until one has shown that the scheme and the header are right.
func (w *Webhook) recordCheck(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock.Now()
	isFirst := w.unverified.at(now).count == 0
	switch {
	case err == nil:
		w.hasVerified, w.unverified = true, streak{}
	case err != ErrUnsigned || !w.hasVerified && (isFirst || w.isUnsigned):
		w.isUnsigned = err == ErrUnsigned
		w.unverified.add(now, err.Error(), forgetTime)
	}
}

// RecordTooLarge notes a request that cannot be verified because of its size.
func (w *Webhook) RecordTooLarge(h http.Header) {
	if _, ok := schemes[w.config.Scheme](&w.config, h); ok {
		w.recordCheck(errTooLarge)
	}
}

// RecordResponse notes the response to a request whose signature has matched. reason describes a
// status of 300 or more. It warns of the status 503.
func (w *Webhook) RecordResponse(status int, reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if status == http.StatusServiceUnavailable && w.unserved.add(w.clock.Now(), unservedTime) {
		w.log.Warn("a verified delivery was refused", "webhook", w.name, "reason", reason,
			"count", w.unserved.count)
	}
	switch {
	case status == http.StatusTooManyRequests:
		w.refused.add(w.clock.Now(), reason, rateTime)
	case status >= http.StatusMultipleChoices:
		w.refused.add(w.clock.Now(), reason, forgetTime)
	case w.refused.lasts != rateTime:
		w.refused = streak{}
	}
}

// Status describes the webhook.
func (w *Webhook) Status() core.WebhookStatus {
	w.secrets()
	w.mu.Lock()
	defer w.mu.Unlock()
	s := core.WebhookStatus{
		Name: w.name, Machines: slices.Clone(w.config.Machines), Header: w.SignatureHeader(),
		SecretError: w.secretError, HasVerified: w.hasVerified,
	}
	now := w.clock.Now()
	s.Failures, s.FailingMS, s.Error = w.unverified.at(now).status()
	s.Refusals, s.RefusingMS, s.Refusal = w.refused.at(now).status()
	s.IsUnsigned = s.Failures > 0 && w.isUnsigned
	return s
}
