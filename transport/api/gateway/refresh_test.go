package gateway_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/api/internal/hosttest"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// countingHost counts how often its named machines are asked for their status.
type countingHost struct {
	*hosttest.Host
	polls atomic.Int64
}

func (h *countingHost) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	m, err := h.Host.OnMachine(ctx, name)
	return countedMachine{m, &h.polls}, err
}

type countedMachine struct {
	core.MachineService
	polls *atomic.Int64
}

func (m countedMachine) Status() core.NodeStatus {
	m.polls.Add(1)
	return m.MachineService.Status()
}

// withShop runs a test with the service that a gateway has for the machine shop.
func withShop(t *testing.T, test func(*testing.T, *countingHost, core.MachineService)) {
	synctest.Test(t, func(t *testing.T) {
		h := &countingHost{Host: hosttest.New(t)}
		h.Create("shop", scripting.Default())
		n := &node{conns: make(chan net.Conn), closed: make(chan struct{})}
		server := must(native.Serve(native.Config{
			Open: func(string, string) (net.Listener, error) { return n, nil }, History: h.History,
		}, h))
		defer server.Close()
		c := &cluster{nodes: map[string]*node{"a": n}}
		g := must(gateway.New(client.Config{Endpoints: []string{"a"}, Dial: c.dial}))
		defer g.Close()
		test(t, h, must(g.OnMachine(t.Context(), "shop")))
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func put() core.Request {
	return core.Request{Kind: core.RequestCommand, Data: must(scripting.EncodeCall("put", "k", "v"))}
}

func TestMachineIsPolledOnlyForItsStatus(t *testing.T) {
	withShop(t, func(t *testing.T, h *countingHost, shop core.MachineService) {
		wantPolls := func(after string, want int64) {
			if got := h.polls.Swap(0); got != want {
				t.Errorf("after %s: got %d polls, want %d", after, got, want)
			}
		}
		wantPolls("the first use", 1)
		<-time.After(30 * time.Second)
		index := must(api.Do(t.Context(), shop, put())).Index
		<-time.After(4 * time.Minute)
		wantPolls("pauses and a command", 0)
		if got := shop.Status().Groups[0].AppliedIndex; got != index {
			t.Errorf("the status has index %d, want %d", got, index)
		}
		wantPolls("a status", 1)

		streams := api.NewStreams(shop)
		defer streams.Close()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(2*time.Minute+time.Second, cancel) // between two signs of life
		err := streams.Watch(ctx, api.Topic{}, func(api.Event) error { return nil })
		if ctx.Err() == nil {
			t.Error(err)
		}
		wantPolls("an idle stream", 0)
	})
}

func TestIdleServiceSendsNoCommandIntoTheNextHistory(t *testing.T) {
	for _, pause := range []time.Duration{0, 30 * time.Second, 2 * time.Minute} {
		withShop(t, func(t *testing.T, h *countingHost, shop core.MachineService) {
			must(api.Do(t.Context(), shop, put()))
			<-time.After(pause)
			h.Create("shop", scripting.Default())
			_, err := api.Do(t.Context(), shop, put())
			if !errors.Is(err, client.ErrRestored) || api.OutcomeOf(err).Carried != api.No {
				t.Errorf("after %v: got %v, want a refusal that may be retried", pause, err)
			}
			select {
			case <-shop.Dropped():
			case <-time.After(time.Second):
				t.Errorf("after %v: the service has not ended", pause)
			}
		})
	}
}
