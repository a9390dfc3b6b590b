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
			cancel()
			if !errors.Is(err, api.ErrNoLeader) {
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

// failing is a service that answers with its errors in order, and then succeeds.
type failing struct {
	core.Service
	errs     []error
	attempts int
}

func (s *failing) Submit(requests []core.Request) {
	var reply core.Reply
	if s.attempts < len(s.errs) {
		reply.Err = s.errs[s.attempts]
	}
	s.attempts++
	requests[0].Caller.Replied(requests[0].Token, reply)
}

func TestSenderRepeatsWhatItsPolicyNames(t *testing.T) {
	errs := []error{core.ErrUnknownOutcome, core.ErrBusy, &core.NotLeaderError{}}
	for attempts, retry := range []api.Retry{
		1: {NoLeader: true, Busy: true}, 2: {Unknown: true, NoLeader: true},
		3: {Unknown: true, Busy: true}, 4: {Unknown: true, Busy: true, NoLeader: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s api.Sender
			to, want := &failing{errs: errs}, max(attempts, 1)
			_, err := s.Do(t.Context(), to, core.Request{Kind: core.RequestSession}, retry)
			if to.attempts != want || err != append(errs, nil)[want-1] || !s.WasUnknown() {
				t.Errorf("%+v: got %d attempts and %v, want %d", retry, to.attempts, err, want)
			}
		})
	}
}

func TestSenderDoesNotTakeALateReplyForTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s api.Sender
		r := core.Request{Kind: core.RequestCommand}
		_, err := s.Do(t.Context(), slowRefusals{}, r, api.Retry{Timeout: time.Millisecond})
		if !errors.Is(err, core.ErrUnknownOutcome) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want an unknown outcome", err)
		}
		<-time.After(time.Second)
		if _, err := s.Do(t.Context(), &failing{}, r, api.Retry{Timeout: time.Second}); err != nil {
			t.Errorf("next request: got %v", err)
		}
	})
}
