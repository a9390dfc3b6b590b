package redisapi

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// stalled is a context whose method Done takes a second, like a process that is stopped meanwhile.
type stalled struct{ context.Context }

func (c stalled) Done() <-chan struct{} {
	<-time.After(time.Second)
	return c.Context.Done()
}

// busy is a service that refuses and counts all requests.
type busy struct {
	core.Service
	requests int
}

func (b *busy) Submit(requests []core.Request) {
	b.requests++
	requests[0].Caller.Replied(0, core.Reply{Err: core.ErrBusy})
}

func TestCommandIsNotRepeatedAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service := &busy{}
		s := clientSession{server: &Server{
			ctx: stalled{t.Context()}, batched: service, config: Config{Timeout: 1500 * time.Millisecond},
		}}
		_, wasUnknown, err := s.repeat(core.RequestSession, nil) // the time runs out in the first pause
		if service.requests != 1 || wasUnknown || !errors.Is(err, core.ErrBusy) {
			t.Errorf("got %d attempts, unknown %t, %v, want one refusal", service.requests, wasUnknown, err)
		}
	})
}
