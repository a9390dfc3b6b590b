package api_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// slowRefusals is a service without a leader that takes 30 ms to say so.
type slowRefusals struct{ core.Service }

func (slowRefusals) Submit(requests []core.Request) {
	for _, r := range requests {
		time.AfterFunc(30*time.Millisecond, func() {
			r.Caller.Replied(r.Token, core.Reply{Err: &core.NotLeaderError{}})
		})
	}
}

func TestDeadlineDoesNotMakeARefusalUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for limit := 40 * time.Millisecond; limit < time.Second; limit += 7 * time.Millisecond {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			_, err := api.Do(ctx, slowRefusals{}, core.Request{Kind: core.RequestCommand})
			if cancel(); !errors.Is(err, api.ErrNoLeader) {
				t.Errorf("within %v: got %v, want ErrNoLeader", limit, err)
			}
		}
	})
}

// stalled is a context whose method Done takes a second, like a process that is stopped meanwhile.
type stalled struct{ context.Context }

func (c stalled) Done() <-chan struct{} {
	<-time.After(time.Second)
	return c.Context.Done()
}

func TestStalledProcessKeepsTheRefusal(t *testing.T) {
	// The time runs out during the first attempt, or during the first pause.
	for _, limit := range []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond} {
		for range 50 { // select chooses at random
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				_, err := api.Do(stalled{ctx}, slowRefusals{}, core.Request{Kind: core.RequestCommand})
				if !errors.Is(err, api.ErrNoLeader) {
					t.Fatalf("within %v: got %v, want ErrNoLeader", limit, err)
				}
			})
		}
	}
}
