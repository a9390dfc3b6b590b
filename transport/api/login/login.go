// Package login (not meant for users) checks passwords so that wrong ones delay only their sender.
// Nodes and gateways use it; an API does not, and only passes core.Credentials on.
//
// Verifying a password takes about 100 ms, so a Queue verifies one at a time and remembers the
// results. Hosts take turns: a login waits for at most one password of each other host. A host may
// try only so many passwords for a name, whether or not a user has that name.
//
// Read next: hosts.go for the limits.
package login

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// maxRemembered bounds the right passwords that are remembered, and the wrong ones.
const maxRemembered = 2 * access.MaxUsers

// NoKeysError is a core.ErrBusy for a token that this node cannot check, because it lacks the keys
// of the issuer. Another node may have them.
type NoKeysError string

// Error names the issuer.
func (e NoKeysError) Error() string { return core.ErrBusy.Error() + ": " + string(e) }

// Unwrap returns core.ErrBusy.
func (e NoKeysError) Unwrap() error { return core.ErrBusy }

// ErrWaiting is returned by Queue.Check for a request that Config.Resume will get.
var ErrWaiting = errors.New("login: the password is being verified")

// Config configures a Queue of requests of type R. All fields but Reverify are required.
type Config[R any] struct {
	Limit Limit // limits new passwords per host and name
	// Reverify is for passwords that can change without a change of Attempt.Stored. If it is set, a
	// wrong password is verified at every attempt, and counts as new once per Reverify. Zero: a wrong
	// password stays wrong.
	Reverify time.Duration

	// Verify returns nil for a correct password, an error for which core.IsDenied is true for a wrong
	// one, and any other error if it cannot decide. isNew is false for a password that was wrong
	// before.
	Verify func(a Attempt, isNew bool) error
	// Resume receives the requests that waited for a call of Verify, in order, with its result. It may
	// call Check.
	Resume func(requests []R, err error)
	// Go runs a function in a goroutine. It calls Verify and Resume until no request waits.
	Go  func(func())
	Now func() core.Instant
}

// Attempt is the password of a request.
type Attempt struct {
	From   *core.Credentials
	Stored *access.Password // nil: there is no such user or password, or it is stored elsewhere
}

// key identifies equal attempts.
type key struct {
	user   string
	stored *access.Password
	sum    [sha256.Size]byte
}

// refusal is the result of a wrong password.
type refusal struct {
	err error
	at  core.Instant // when it last counted as new
}

// job is an attempt with the requests of one host that wait for it.
type job[R any] struct {
	Attempt
	key      key
	isNew    bool
	requests []R
	bytes    int
}

// Queue checks the passwords of requests of type R. It is safe for concurrent use.
type Queue[R any] struct {
	config Config[R]

	mu      sync.Mutex
	right   map[key]bool
	wrong   map[key]refusal
	hosts   map[string]*host[R] // hosts with jobs or guesses, until the next sweep
	swept   core.Instant
	waiting []*host[R] // hosts with jobs, round-robin; work runs unless it is empty
}

// New returns an empty queue.
func New[R any](c Config[R]) *Queue[R] {
	return &Queue[R]{
		config: c, right: map[key]bool{}, wrong: map[key]refusal{}, hosts: map[string]*host[R]{},
	}
}

// Check returns nil if the password of a request of so many bytes is known to be right, and the
// error of Config.Verify if it is known to be wrong. Other errors: ErrWaiting, an access.QuotaError
// for a host that exceeds Config.Limit, and core.ErrBusy for one with too many requests that wait.
//
// A host that exceeds the limit is refused the right password as well, or it could keep guessing at
// full speed.
func (q *Queue[R]) Check(a Attempt, request R, bytes int) error {
	k := key{a.From.User, a.Stored, sha256.Sum256([]byte(a.From.Password))}
	name, now, limit := hostOf(a.From.Address), q.config.Now(), q.config.Limit
	q.mu.Lock()
	defer q.mu.Unlock()
	last, isWrong := q.wrong[k]
	if isWrong && q.config.Reverify == 0 {
		return last.err
	}
	isNew := !isWrong || now-last.at >= core.Instant(q.config.Reverify)
	h := q.find(name, now)
	switch {
	case isNew && h != nil && !h.guesses.Allows(k.user, limit, now):
		return limit.Exceeded()
	case q.right[k]:
		return nil
	case h == nil:
		h = q.addHost(name)
	}
	j := h.jobOf(k)
	if j == nil && isNew {
		h.guesses.Add(k.user, limit, now) // even without room: busy reveals that the password is wrong
	}
	if !h.hasRoom(j == nil, len(q.waiting)) {
		return fmt.Errorf("%w: too many requests from this host are waiting for password verification",
			core.ErrBusy)
	}
	if j == nil {
		j = &job[R]{Attempt: a, key: k, isNew: isNew}
		q.addJob(h, j)
	}
	j.requests, j.bytes = append(j.requests, request), j.bytes+bytes
	h.requests, h.bytes = h.requests+1, h.bytes+bytes
	return ErrWaiting
}

// addJob adds a job to those of a host.
func (q *Queue[R]) addJob(h *host[R], j *job[R]) {
	if h.jobs = append(h.jobs, j); len(h.jobs) > 1 {
		return
	}
	if q.waiting = append(q.waiting, h); len(q.waiting) == 1 {
		q.config.Go(q.work)
	}
}

// work verifies one job of each host in turn, until there are none.
func (q *Queue[R]) work() {
	for more := true; more; {
		q.mu.Lock()
		j := q.waiting[0].jobs[0]
		isRight := q.right[j.key] // another host has sent it meanwhile
		q.mu.Unlock()
		var err error
		if !isRight {
			err = q.config.Verify(j.Attempt, j.isNew)
		}
		more = q.finish(err)
		q.config.Resume(j.requests, err)
	}
}

// finish removes the job whose turn it is, notes its result, and reports whether there are more.
func (q *Queue[R]) finish(err error) (more bool) {
	now := q.config.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	h := q.waiting[0]
	j := h.removeJob()
	q.waiting = q.waiting[1:]
	if len(h.jobs) > 0 {
		q.waiting = append(q.waiting, h)
	}
	switch {
	case err == nil:
		if j.isNew {
			h.guesses.remove(j.key.user, q.config.Limit)
		}
		delete(q.wrong, j.key)
		remember(q.right, j.key, true)
	case core.IsDenied(err) && j.isNew:
		remember(q.wrong, j.key, refusal{err, now})
	}
	return len(q.waiting) > 0
}

// remember adds an item to a map, which begins empty again at maxRemembered items.
func remember[V any](m map[key]V, k key, v V) {
	if len(m) >= maxRemembered {
		clear(m)
	}
	m[k] = v
}
