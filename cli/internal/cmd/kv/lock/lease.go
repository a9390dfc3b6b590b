package lock

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The times of a lease, in fifths of its time to live; see the package comment.
const (
	renewAt   = 1
	stopAt    = 3
	killAt    = 4
	expiresAt = 5
)

// The pauses between two attempts.
const (
	minPause = 50 * time.Millisecond
	maxPause = 500 * time.Millisecond

	maxJitter = 2 * time.Millisecond // after the lock was seen to be free
)

// lease is a lock that this process wants or holds.
type lease struct {
	Options
	session keyvalue.Session
	owner   string

	token string    // empty: the lock was never taken
	sent  time.Time // when the last command that took or renewed the lock was sent
}

// renewal is the outcome of an attempt to renew the lock.
type renewal struct {
	sent time.Time
	err  error
}

// until returns the duration until so many fifths of the time to live have passed.
func (l *lease) until(fifths time.Duration) time.Duration {
	return time.Until(l.sent.Add(l.TTL / 5 * fifths))
}

// acquire returns when the lock is held and not yet due for renewal. Once the cluster has answered
// or may have taken the command, it outlasts times without a leader.
func (l *lease) acquire(ctx context.Context) error {
	began, isWaiting := time.Now(), false
	var freed <-chan struct{}
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		err := l.try(ctx, isWaiting)
		isHeld := hasCode(err, "held")
		isOver := l.Wait >= 0 && time.Since(began) >= l.Wait
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case isHeld && isOver:
			return exit.WithCode(err, exit.NoLock)
		case isHeld && !isWaiting:
			l.warnf("waiting: %v", err)
			if os.Getenv(nameVariable) == l.Name {
				l.warnf("warning: this command already runs under a lock %s, and locks are not "+
					"reentrant: it may be waiting for itself", l.Name)
			}
		case isHeld:
		case isOver, exit.Of(err) != exit.Unavailable,
			!isWaiting && !errors.Is(err, core.ErrUnknownOutcome):
			return err
		}
		isWaiting = true
		if isHeld && freed == nil {
			var stop func()
			freed, stop = l.watchHolder(ctx)
			defer stop()
		}
		nap := pause/2 + rand.N(pause/2) // so that no waiter is always first
		if l.Wait >= 0 {
			nap = min(nap, l.Wait-time.Since(began))
		}
		select {
		case <-time.After(nap):
		case <-freed:
			_ = sleep.For(ctx, rand.N(maxJitter))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watchHolder returns a channel that receives when the lock is seen to be free, until stop is
// called. That only shortens a pause, so errors are ignored.
func (l *lease) watchHolder(ctx context.Context) (_ <-chan struct{}, stop func()) {
	query, err := l.session.Encode(ctx, connect.Query("holder", l.Name))
	if err != nil {
		return nil, func() {}
	}
	freed, ended := make(chan struct{}, 1), make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ended by stop
		defer close(ended)
		_ = l.session.Follow(ctx, query, func(a api.Answer) error {
			if bytes.Equal(a.Value, value.AppendNil(nil)) {
				select {
				case freed <- struct{}{}:
				default:
				}
			}
			return nil
		})
	}()
	return freed, func() { cancel(); <-ended }
}

// holder is the result of the query holder.
type holder struct {
	Owner any `msgpack:"owner"`
}

// maxSlow is the number of times that the lock is taken with an answer too late to rely on.
const maxSlow = 10

// try takes the lock. With looks, it first asks who holds it, which adds no entry to the log.
func (l *lease) try(ctx context.Context, looks bool) error {
	if looks {
		h, _, err := keyvalue.DoFor[*holder](ctx, l.session, connect.Query("holder", l.Name))
		if err != nil {
			return err
		}
		if h != nil && h.Owner != l.owner {
			return &core.Failure{Code: "held", Message: l.Name + " is held by " + connect.Text(h.Owner)}
		}
	}
	for range maxSlow {
		l.sent = time.Now()
		token, _, err := l.session.Do(ctx, connect.Command("lock", l.Name, l.owner, l.TTL.Milliseconds()))
		if err != nil {
			return err
		}
		l.token = connect.Text(token)
		if l.until(renewAt) > 0 {
			return nil
		}
	}
	return exit.WithCode(errors.New("the cluster takes more than a fifth of --ttl to answer"),
		exit.NoLock)
}

// keep renews the lock and sends each outcome, until ctx ends. It does not use l.sent.
func (l *lease) keep(ctx context.Context, sent time.Time, outcomes chan<- renewal) {
	for next := sent.Add(l.TTL / 5 * renewAt); sleep.For(ctx, time.Until(next)) == nil; {
		r := renewal{sent: time.Now()}
		_, _, r.err = l.session.Do(ctx, connect.Command("renew", l.Name, l.owner, l.TTL.Milliseconds()))
		next = r.sent.Add(l.TTL / 5 * renewAt)
		if r.err != nil {
			next = time.Now().Add(minPause)
		}
		select {
		case outcomes <- r:
		case <-ctx.Done():
		}
	}
}

// release releases the lock. It returns an error if the lock was lost. Without an answer it warns,
// and leaves the lock to expire.
func (l *lease) release(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, min(l.Timeout, l.until(expiresAt)))
	defer cancel()
	unlock := connect.Command("unlock", l.Name, l.owner)
	_, _, err := l.session.Do(ctx, unlock)
	if errors.Is(err, client.ErrRestored) { // reported once; the new state may have the lock
		_, _, err = l.session.Do(ctx, unlock)
	}
	if isGone(err) {
		return l.lost(err)
	}
	if err != nil && l.until(expiresAt) > 0 {
		l.warnf("warning: the lock %s is left to expire: %v", l.Name, err)
	}
	return nil
}

// isGone reports whether the error of a command says that its owner does not hold the lock.
func isGone(err error) bool { return hasCode(err, "not_held") || errors.Is(err, core.ErrNoMachine) }

func hasCode(err error, code string) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && f.Code == code
}
