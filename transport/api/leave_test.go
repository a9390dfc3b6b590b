package api_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// holder is a service that passes its requests to the test.
type holder chan core.Request

func (h holder) Submit(requests []core.Request) { h <- requests[0] }
func (h holder) Status() core.NodeStatus        { return core.NodeStatus{} }

func TestQueryIsAbandonedWhenItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		service, done := make(holder), make(chan error)
		go func() {
			_, err := api.Do(ctx, service, core.Request{Kind: core.RequestQuery})
			done <- err
		}()
		r := <-service
		if r.IsAbandoned() {
			t.Error("a query is abandoned while its client waits")
		}
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) || !r.IsAbandoned() {
			t.Errorf("got %v, and abandoned is %t", err, r.IsAbandoned())
		}
		r.Caller.Replied(r.Token, core.Reply{}) // must not block
	})
}
