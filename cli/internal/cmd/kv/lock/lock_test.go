package lock

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// world is a cluster and a job in virtual time. The job ends after a minute, or when it is killed.
type world struct {
	connecttest.Cluster
	answer func(call string, at time.Duration) (time.Duration, error) // how long it takes
	began  time.Time
	killed chan struct{}

	mu     sync.Mutex
	events []string
}

func (w *world) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	name, _, _ := strings.Cut(connecttest.Call(r), " [")
	took, err := w.answer(name, time.Since(w.began))
	if sleep.For(ctx, took) != nil {
		return client.Reply{}, ctx.Err()
	}
	if name == "query holder" {
		return client.Reply{Value: []byte{0xc0}}, err // nil: nobody
	}
	return client.Reply{Value: []byte{7}}, err
}

func (w *world) note(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, fmt.Sprint(event, " ", time.Since(w.began)))
}

func (w *world) wait() exit.Code {
	select {
	case <-time.After(time.Minute):
		return 3
	case <-w.killed:
		return 137
	}
}

func (w *world) signal(os.Signal) {}
func (w *world) stop()            { w.note("stop") }
func (w *world) kill()            { w.note("kill"); close(w.killed) }

// run runs the job under a lock of 10 s, and returns the exit code.
func (w *world) run(t *testing.T, wait time.Duration) exit.Code {
	w.began, w.killed = time.Now(), make(chan struct{})
	o := Options{Name: "l", TTL: 10 * time.Second, Wait: wait, Options: connect.Options{
		Timeout: time.Second, Env: connect.Env{
			Streams: program.Streams{Err: io.Discard},
			Connect: func(client.Config) (connect.Client, error) { return w, nil },
		},
	}}
	s, _ := o.Open()
	l := &lease{Options: o, session: keyvalue.Session{Session: s}, owner: "me"}
	if err := l.acquire(t.Context()); err != nil {
		return exit.Of(err)
	}
	code, err := l.supervise(w, nil)
	if err = cmp.Or(err, l.release(t.Context())); err != nil {
		return exit.Of(err)
	}
	return code
}

// TestJobEndsBeforeTheLock: times count from when the last renewal that succeeded was sent.
func TestJobEndsBeforeTheLock(t *testing.T) {
	const s = time.Second
	held, notHeld := &core.Failure{Code: "held"}, &core.Failure{Code: "not_held"}
	for _, c := range []struct {
		name           string
		call           string // that is disturbed from lo to hi
		lo, hi, takes  time.Duration
		err            error
		wait, baseline time.Duration
		code           exit.Code
		events         []string
	}{
		{name: "all is well", code: 3},
		{name: "an election", call: "renew", lo: 3 * s, hi: 7 * s, err: client.ErrUnavailable, code: 3},
		{name: "no leader", call: "renew", lo: 3 * s, hi: 99 * s, err: client.ErrUnavailable,
			code: exit.NoLock, events: []string{"stop 8s", "kill 10s"}},
		{name: "slow answers, then none", call: "renew", lo: 3 * s, hi: 99 * s, takes: time.Hour,
			baseline: s, code: exit.NoLock, events: []string{"stop 8s", "kill 10s"}},
		{name: "an answer after the stop", call: "renew", lo: 3 * s, hi: 5 * s, takes: 5 * s,
			code: exit.NoLock, events: []string{"stop 8s", "kill 10s"}},
		{name: "taken away", call: "renew", lo: 3 * s, hi: 99 * s, err: notHeld,
			code: exit.NoLock, events: []string{"kill 4s"}},
		{name: "machine dropped", call: "renew", lo: 3 * s, hi: 99 * s, err: core.ErrNoMachine,
			code: exit.NoLock, events: []string{"kill 4s"}},
		{name: "taken too slowly to rely on", call: "lock", hi: s, takes: 9 * s, code: 3},
		{name: "held too long", call: "lock", hi: 9 * s, err: held, wait: 5 * s, code: exit.NoLock},
		{name: "held for a while", call: "lock", hi: 9 * s, err: held, wait: -1, code: 3},
		{name: "no cluster", call: "lock", hi: s, err: client.ErrUnavailable, wait: -1,
			code: exit.Unavailable},
		{name: "perhaps taken", call: "lock", hi: s, err: &client.UnknownOutcome{}, wait: -1, code: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{answer: func(call string, at time.Duration) (time.Duration, error) {
				if call == c.call && at >= c.lo && at < c.hi {
					return c.takes, c.err
				}
				return c.baseline, nil
			}}
			if code := w.run(t, c.wait); code != c.code || !slices.Equal(w.events, c.events) {
				t.Errorf("%s: got %d and %q, want %d and %q", c.name, code, w.events, c.code, c.events)
			}
		})
	}
}

func TestReleaseReportsALockThatWasLostWithItsMachine(t *testing.T) {
	for _, c := range []struct {
		answers []error // to unlock
		code    exit.Code
	}{
		{[]error{client.ErrRestored, &core.Failure{Code: "not_held"}}, exit.NoLock},
		{[]error{client.ErrRestored, nil}, 3},
		{[]error{core.ErrNoMachine}, exit.NoLock},
	} {
		synctest.Test(t, func(t *testing.T) {
			left := c.answers
			w := &world{answer: func(call string, _ time.Duration) (_ time.Duration, err error) {
				if call == "unlock" {
					err, left = left[0], left[1:]
				}
				return 0, err
			}}
			if code := w.run(t, 0); code != c.code || len(left) > 0 {
				t.Errorf("%v: got %d, want %d; not asked for %v", c.answers, code, c.code, left)
			}
		})
	}
}
