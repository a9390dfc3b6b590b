package native_test

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

var (
	helloChannels = wire.Hello{Version: wire.VersionChannels}
	ofDefault     = wire.Binding{Wait: time.Second, Machine: core.DefaultMachine}
)

// expect reads a frame that selects a channel, and then replies with these outcomes. It returns the
// last one.
func (p *peer) expect(channel core.Index, outcomes ...wire.Outcome) (r wire.Reply) {
	p.t.Helper()
	if r = p.next(); r.Outcome != wire.OutcomeChannel || r.Index != channel {
		p.t.Fatalf("got %+v, want channel %d", r, channel)
	}
	for _, want := range outcomes {
		if r = p.next(); r.Outcome != want {
			p.t.Fatalf("got %+v, want %v", r, want)
		}
	}
	return r
}

// bind opens a channel to the default machine, and returns the refusal.
func (p *peer) bind(channel uint64) string {
	p.t.Helper()
	return p.bindTo(channel, core.DefaultMachine)
}

func (p *peer) bindTo(channel uint64, machine string) string {
	p.t.Helper()
	p.write(wire.AppendBind(nil, channel, wire.Binding{Wait: time.Second, Machine: machine}))
	origin, err := wire.DecodeOrigin(p.expect(core.Index(channel), wire.OutcomeOrigin).Value)
	if err != nil {
		p.t.Fatal(err)
	}
	return origin.Refusal
}

// host has a machine of every name but slow, whose lookup lasts as long as it may.
type host struct {
	*service
	lookups atomic.Int64
}

func (h *host) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	if name != "slow" {
		return hosted{service: h.service}, nil
	}
	h.lookups.Add(1)
	<-ctx.Done()
	return nil, ctx.Err()
}

// hosted is a machine of a host.
type hosted struct {
	*service
	core.Guard
}

func (hosted) History() core.History    { return core.History{ID: 1} }
func (hosted) Dropped() <-chan struct{} { return nil }

func selecting(channel uint64) wire.Request { return wire.Request{ID: channel, Op: wire.OpSelect} }

func TestFullChannelDoesNotStopTheOthers(t *testing.T) {
	s := newService(false)
	inMemory(t, native.Config{MaxInFlight: 2}, s, func(t *testing.T, p *pipes, _ *native.Server) {
		client := handshake(t, p.dial(), helloChannels)
		client.bind(1)
		client.bind(2)
		client.send(selecting(1), command(1, "a"), command(2, "b"), command(3, "c"))
		if r := client.expect(1, wire.OutcomeBusy); r.ID != 3 || s.count() != 2 {
			t.Errorf("got %+v, and %d requests are submitted", r, s.count())
		}
		s.setEcho()
		client.send(selecting(2), command(1, "d"))
		if r := client.expect(2, wire.OutcomeOK); r.ID != 1 || string(r.Value) != "d" {
			t.Errorf("got %+v", r)
		}
		client.write(wire.AppendUnbind(nil, 1))
		client.expect(1, wire.OutcomeUnknown)
		if held := s.await(1)[0]; !held.Caller.(core.Leaver).HasLeft(held.Token) {
			t.Error("the client of a closed channel has not left")
		}
	})
}

func TestIdleChannelEnds(t *testing.T) {
	s := newService(false)
	inMemory(t, native.Config{}, s, func(t *testing.T, p *pipes, _ *native.Server) {
		client, start := handshake(t, p.dial(), helloChannels), time.Now()
		_ = client.SetDeadline(time.Time{})
		client.bind(1)
		client.bind(2)
		client.send(selecting(2), command(1, "waits"))
		client.expect(1, wire.OutcomeClosed)
		if idle := time.Since(start); idle < time.Minute || idle > 2*time.Minute {
			t.Errorf("the channel has ended after %v", idle)
		}
		<-time.After(time.Hour)
		client.send(selecting(1), command(1, "is ignored"))
		client.write(wire.AppendPing(nil))
		client.expect(0)
		held := s.await(1)[0]
		held.Caller.Replied(held.Token, core.Reply{})
		client.expect(2, wire.OutcomeOK)
		if s.count() != 1 {
			t.Errorf("%d requests are submitted", s.count())
		}
	})
}

func TestCloseAnswersTheRequestsOfChannels(t *testing.T) {
	s := newService(false)
	inMemory(t, native.Config{}, s, func(t *testing.T, p *pipes, server *native.Server) {
		client := handshake(t, p.dial(), helloChannels)
		client.bind(1)
		client.send(selecting(1), command(1, "a"))
		held := s.await(1)[0]
		go server.Close() // ends after the final reply
		synctest.Wait()
		held.Caller.Replied(held.Token, core.Reply{})
		client.expect(1, wire.OutcomeOK, wire.OutcomeClosed)
		client.expect(0, wire.OutcomeClosed)
		client.awaitClose()
	})
}

func TestChannelsAreLimited(t *testing.T) {
	config := native.Config{MaxConns: 3, MaxHeldBytes: 1} // allows 6, and 3 for a connection
	inMemory(t, config, newService(true), func(t *testing.T, p *pipes, _ *native.Server) {
		var clients []*peer
		for _, allowed := range []uint64{3, 3, 0} {
			client := handshake(t, p.dial(), helloChannels)
			for id := uint64(1); id <= 4; id++ {
				if refusal := client.bind(id); (refusal == "") != (id <= allowed) {
					t.Fatalf("client %d, channel %d: got the refusal %q", len(clients), id, refusal)
				}
				synctest.Wait()
			}
			clients = append(clients, client)
		}
		_ = clients[0].Close()
		synctest.Wait()
		if refusal := clients[2].bind(5); refusal != "" {
			t.Errorf("got the refusal %q after a connection has ended", refusal)
		}
	})
}

func TestWrongBindingEndsTheConnection(t *testing.T) {
	for name, frame := range map[string][]byte{
		"number used before": wire.AppendBind(nil, 5, ofDefault),
		"no binding":         (&wire.Request{ID: 6, Op: wire.OpBind}).AppendFrame(nil),
	} {
		inMemory(t, native.Config{}, newService(true), func(t *testing.T, p *pipes, _ *native.Server) {
			client := handshake(t, p.dial(), helloChannels)
			client.bind(5)
			client.write(frame)
			client.expect(5, wire.OutcomeClosed)
			if r := client.expect(0, wire.OutcomeInvalid); !strings.Contains(r.Message, "malformed") {
				t.Errorf("%s: got %q", name, r.Message)
			}
		})
	}
}

func TestChannelsOfClientThatDoesNotReadAreFreed(t *testing.T) {
	budget := core.NewBudget(1 << 20)
	config, data := native.Config{Budget: budget}, strings.Repeat("x", 100<<10)
	inMemory(t, config, newService(true), func(t *testing.T, p *pipes, _ *native.Server) {
		client := handshake(t, p.dial(), helloChannels)
		for id := range uint64(20) {
			client.bind(id + 1)
		}
		for id := range uint64(20) {
			client.send(selecting(id+1), command(1, data))
		}
		<-time.After(time.Second)
		// The refusal of this request starts a search for slow clients. The request is refused by its
		// length, so the search may end the connection before the rest is written.
		client.send(selecting(1))
		refused := command(2, data)
		_, _ = client.Write(refused.AppendFrame(nil))
		<-time.After(2 * time.Second) // less than StallTimeout
		if _, err := io.Copy(io.Discard, client); err != nil || budget.Used() != 0 {
			t.Errorf("got %v, and %d bytes are held", err, budget.Used())
		}
	})
}

func TestLookupsOfMachinesAreLimited(t *testing.T) {
	h, budget := &host{service: newService(true)}, core.NewBudget(16<<20)
	inMemory(t, native.Config{Budget: budget}, h, func(t *testing.T, p *pipes, _ *native.Server) {
		var binds []byte
		for id := range uint64(1500) {
			binds = wire.AppendBind(binds, id+1, wire.Binding{Wait: time.Second, Machine: "slow"})
		}
		// A connection has 1,024. All have as many as fit the budget, even after they are closed.
		for _, most := range []int64{1024, 2048, 2600, 2600} {
			client := handshake(t, p.dial(), helloChannels)
			go func() { _, _ = io.Copy(io.Discard, client) }() // ends with the connection
			client.write(binds)
			synctest.Wait()
			_ = client.Close()
			synctest.Wait()
			if n := h.lookups.Load(); n < 1024 || n > most {
				t.Errorf("got %d lookups at once, want 1024 to %d", n, most)
			}
		}
		<-time.After(2 * time.Second)
		if refusal := handshake(t, p.dial(), helloChannels).bindTo(1, "shop"); refusal != "" ||
			budget.Used() != 0 {
			t.Errorf("got the refusal %q, and %d bytes are held", refusal, budget.Used())
		}
	})
}

func TestCancellationsAreLimitedForAllChannelsTogether(t *testing.T) {
	s := newService(false)
	inMemory(t, native.Config{MaxInFlight: 2}, s, func(t *testing.T, p *pipes, _ *native.Server) {
		client := handshake(t, p.dial(), helloChannels)
		for id := range uint64(3) {
			client.bind(id + 1)
			client.send(selecting(id+1), command(1, "waits"))
		}
		for i, want := range [][3]bool{{true, false, false}, {true, true, false}, {false, false, true}} {
			client.send(selecting(uint64(i+1)), wire.Request{ID: 1, Op: wire.OpCancel})
			synctest.Wait()
			var got [3]bool
			for j, held := range s.await(3) {
				got[j] = held.Caller.(core.Leaver).HasLeft(held.Token)
			}
			if got != want {
				t.Errorf("after %d cancellations: got %v, want %v", i+1, got, want)
			}
		}
	})
}

func TestClosingServerRefusesChannelAtOnce(t *testing.T) {
	s := newService(false)
	inMemory(t, native.Config{}, s, func(t *testing.T, p *pipes, server *native.Server) {
		client, start := handshake(t, p.dial(), helloChannels), time.Now()
		client.bind(1)
		client.send(selecting(1), command(1, "keeps the connection open"))
		s.await(1)
		closed := make(chan error)
		go func() { closed <- server.Close() }() // ends after the grace period
		defer func() { <-closed }()
		synctest.Wait()
		if refusal := client.bind(2); refusal != wire.Unsure || time.Since(start) > 0 {
			t.Errorf("got the refusal %q after %v", refusal, time.Since(start))
		}
	})
}

func TestGatewayHasAShareForEachMachine(t *testing.T) {
	h, config := &host{service: newService(false)}, native.Config{MaxHeldBytes: 4 << 20}
	inMemory(t, config, h, func(t *testing.T, p *pipes, _ *native.Server) {
		client := handshake(t, p.dial(), helloChannels)
		client.bindTo(1, "a")
		client.bindTo(2, "b")
		go func() { _, _ = io.Copy(io.Discard, client) }() // ends with the connection
		isSubmitted := func(channel, id uint64, user string) bool {
			r, before := command(id, strings.Repeat("x", 50<<10)), h.count()
			r.Credentials, _ = wire.EncodeCredentials(core.Credentials{Token: user})
			client.send(selecting(channel), r)
			synctest.Wait()
			return h.count() > before
		}
		isSubmitted(2, 1, "bob")
		for id := uint64(1); isSubmitted(1, id, "ann"); id++ {
		}
		if !isSubmitted(2, 2, "bob") {
			t.Errorf("%d requests of one machine keep another out", h.count())
		}
	})
}
