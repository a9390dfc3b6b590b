package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestDeadlineDoesNotTurnRefusalsIntoAnUnknownOutcome(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		nodes[0].set(func(r core.Request) *core.Reply {
			time.AfterFunc(10*time.Millisecond, func() {
				r.Caller.Replied(r.Token, core.Reply{Err: core.ErrBusy})
			})
			return nil
		})
		for ms := 30; ms < 130; ms += 3 {
			timeout := time.Duration(ms) * time.Millisecond
			c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Timeout: timeout})
			if _, err := c.Do(t.Context(), put("x")); !errors.Is(err, core.ErrBusy) ||
				errors.Is(err, core.ErrUnknownOutcome) {
				t.Errorf("timeout %v: got %v, want ErrBusy", timeout, err)
			}
		}
	})
}

func TestKeyedCommandIsNotRepeatedOnceItsKeyMayBeForgotten(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		began := time.Now()
		nodes[0].set(func(core.Request) *core.Reply {
			if age := time.Since(began); age >= session.KeyTime {
				t.Errorf("got an attempt after %v", age)
			}
			return nil // the answer is lost
		})
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Timeout: 5 * time.Hour})
		_, err := c.Do(t.Context(), client.Request{Kind: core.RequestKeyed, Data: keyed(t)})
		if took := time.Since(began); !errors.Is(err, core.ErrUnknownOutcome) ||
			took < session.ReliableFor(session.KeyTime) {
			t.Errorf("got %v after %v, want an unknown outcome", err, took)
		}
	})
}

const stall = 100 * time.Millisecond

// stalled is a context whose method Done stalls, like a process that is stopped meanwhile.
type stalled struct{ context.Context }

func (c stalled) Done() <-chan struct{} {
	<-time.After(stall)
	return c.Context.Done()
}

// TestNoAttemptBeginsAfterTheDeadline lets the time run out at each place that waits. A further
// attempt would stall once more.
func TestNoAttemptBeginsAfterTheDeadline(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		nodes[0].set(refuse(core.ErrBusy))
		for timeout := stall / 2; timeout < 10*stall; timeout += stall {
			c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Timeout: timeout})
			end := time.Now().Add(timeout)
			_, err := c.Do(stalled{t.Context()}, put("x"))
			if late := time.Since(end); late > stall || !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("timeout %v: got %v, %v late, want ErrUnavailable", timeout, err, late)
			}
		}
	})
}
