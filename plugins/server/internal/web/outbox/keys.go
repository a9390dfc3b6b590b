package outbox

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

// A call is never repeated after its service may have forgotten the key. Both sides enforce that:
//
//   - The Caller holds a call shortly before the service's period ends. The period is the shorter
//     of Config.KeepsKeys and what the service has stated in a response.
//   - Each attempt states the age of its key, and a Tidelock refuses an old key that it does not
//     know. That covers a Caller that has not heard the period, and an attempt that arrives late.
const (
	keepsKeysHeader = "Raft-Keeps-Keys" // of a response: the period, in seconds
	keyAgeHeader    = "Raft-Key-Age"    // of a request: session.KeyAge.MS, in seconds
	keySinceHeader  = "Raft-Key-Since"  // of a request: session.KeyAge.Since, in Unix seconds
	refusedAtHeader = "Raft-Refused-At" // of a refusal of the key: its time, in Unix seconds
)

// The default and the limits of Config.KeepsKeys. The maximum is the period of a Tidelock's
// webhooks, which therefore need not check the age of a key.
const (
	defaultKeepsKeys = 24 * time.Hour
	minKeepsKeys     = time.Minute
	maxKeepsKeys     = 7 * 24 * time.Hour
)

// checkKeepsKeys checks Config.KeepsKeys.
func checkKeepsKeys(d time.Duration) error {
	if d != 0 && (d < minKeepsKeys || d > maxKeepsKeys) {
		return fmt.Errorf("keeps_keys is %v, want 1m to %.0fh", d, maxKeepsKeys.Hours())
	}
	return nil
}

// sendsFor returns how long after its first attempt a call is sent to a service that keeps keys for
// a period. The last attempt ends within the period, unless the timeout is more than half of it.
func (p *Policy) sendsFor(period time.Duration) time.Duration {
	return min(session.ReliableFor(period), max(period-p.timeout, period/2))
}

// isTooOld reports whether a call must be held at a time of the log. A call that has never reached
// the service is not sent for ever either.
func (p *Policy) isTooOld(call *scripting.OutsideCall, first firstUse, log int64) bool {
	period := cmp.Or(p.keepsKeys, defaultKeepsKeys)
	longest := max(MaxAge, session.ReliableFor(period))
	if stated := time.Duration(p.stated.Load()); stated != 0 {
		period = min(period, stated)
	}
	return log-first.at >= p.sendsFor(period).Milliseconds() ||
		log-call.Queued >= longest.Milliseconds()
}

// firstUse is the earliest time at which the service may have executed a call, in Unix
// milliseconds. A retry by an operator begins anew.
type firstUse struct {
	at     int64 // by the time of the log
	there  int64 // by the clock of the service, as far as it was known then
	isPast bool  // false: no attempt can have been executed, so the times are those of the next
}

// firstUseOf returns the first use of a call that this leader has not got through to the service.
// Only its memory says so, so a call that another leader may have sent counts from when it was
// queued. Otherwise it counts from the read, after which another leader may have been elected.
func (c *Caller) firstUseOf(q *queue, call *scripting.OutsideCall) firstUse {
	_, history := c.host.Leads()
	isOfTerm := call.Made.Term == c.term && call.Made.Index > history.From // terms repeat in a restore
	if isOfTerm && c.isNewTerm || call.Queued > c.ledSince {
		return firstUse{at: q.askedAt, there: q.askedAt + q.ahead}
	}
	return firstUse{at: call.Queued, there: call.Queued, isPast: true}
}

// age returns what an attempt states at a time of the log.
func (f firstUse) age(log int64) session.KeyAge {
	return session.KeyAge{MS: max(log-f.at, 0), Since: max(f.there, 0)}
}

// learn records what a response says about keys, and returns the first use of its call after that
// attempt. The time of a refusal corrects only later first attempts: if the clock of the service
// has jumped ahead, it has really forgotten the earlier keys.
func (q *queue) learn(r Response, first firstUse, log int64) firstUse {
	if r.KeepsKeys > 0 {
		q.policy.stated.Store(int64(r.KeepsKeys))
	}
	if r.isKeyRefused() {
		q.ahead = max(r.RefusedAt-log, 0)
	}
	first.isPast = first.isPast || !r.IsUnsent && !r.isKeyRefused()
	return first
}

// isKeyRefused reports whether the service has refused to execute a call for the age of its key.
func (r Response) isKeyRefused() bool { return r.RefusedAt != 0 }

// stateKeyAge sets the headers with the age of a request's key.
func stateKeyAge(h http.Header, a session.KeyAge) {
	h.Set(keyAgeHeader, strconv.FormatInt(a.MS/1000, 10))
	if a.Since >= 1000 {
		h.Set(keySinceHeader, strconv.FormatInt(a.Since/1000, 10))
	}
}

// readKeyHeaders sets the fields about keys. A header that is not a positive number says nothing.
func (r *Response) readKeyHeaders(status int, h http.Header) {
	if seconds, err := strconv.ParseUint(h.Get(keepsKeysHeader), 10, 32); err == nil {
		r.KeepsKeys = time.Duration(seconds) * time.Second
	}
	seconds, err := strconv.ParseUint(h.Get(refusedAtHeader), 10, 40)
	if err == nil && status == http.StatusConflict {
		r.RefusedAt = int64(seconds) * 1000
	}
}
