package native_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// largeReplies replies with 1 MiB, and to "some" with 100 KiB.
type largeReplies struct{ echoing }

func (largeReplies) Submit(requests []core.Request) {
	for _, r := range requests {
		value := make([]byte, 1<<20)
		if string(r.Data) == "some" {
			value = value[:100<<10]
		}
		r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Value: value}})
	}
}

// withBudget tests a server with this MaxHeldBytes. Its in-memory connections have no buffers: all
// replies that a client does not read stay in the server.
func withBudget(t *testing.T, log io.Writer, limit int, test func(connect func() *peer)) {
	config := native.Config{
		MaxHeldBytes: limit, StallTimeout: time.Hour, Logger: slog.New(slog.NewTextHandler(log, nil)),
	}
	inMemory(t, config, largeReplies{}, func(t *testing.T, p *pipes, _ *native.Server) {
		var clients []*peer
		test(func() *peer {
			client := handshake(t, p.dial(), hello)
			_ = client.SetDeadline(time.Time{})
			clients = append(clients, client)
			return client
		})
		for _, client := range clients {
			_ = client.Close()
		}
	})
}

// clientsOf requests the status of the server's clients.
func clientsOf(t *testing.T, p *peer) core.ClientsStatus {
	t.Helper()
	p.send(wire.Request{ID: 99, Op: wire.OpStatus})
	var status core.NodeStatus
	if err := json.Unmarshal(p.next().Value, &status); err != nil || status.Clients == nil {
		t.Fatalf("status: %+v, %v", status, err)
	}
	return *status.Clients
}

// TestSlowestClientsAreDroppedFirst connects clients, one after the other, that request much data
// and read nothing, until they exceed the common limit. None exceeds its own limit.
func TestSlowestClientsAreDroppedFirst(t *testing.T) {
	var log syncBuffer
	withBudget(t, &log, 16<<20, func(connect func() *peer) {
		healthy := connect()
		var slow []*peer
		for range 5 { // 4 MiB each: the fourth goes beyond the limit, and two have to go
			p := connect()
			p.send(command(1, ""), command(2, ""), command(3, ""), command(4, ""))
			slow = append(slow, p)
			synctest.Wait()
			<-time.After(time.Second)
		}
		if got := clientsOf(t, healthy); got.Dropped != 2 || got.Connections != 4 ||
			got.HeldBytes > 16<<20 || got.HeldBytes < 8<<20 {
			t.Errorf("got %+v, want 2 dropped, and 4 with up to 16 MiB", got)
		}
		for i, p := range slow {
			if i < 2 {
				p.awaitClose()
				continue
			}
			for range 4 {
				if r := p.next(); r.Outcome != wire.OutcomeOK || len(r.Value) != 1<<20 {
					t.Errorf("client %d: got %v and %d bytes", i, r.Outcome, len(r.Value))
				}
			}
		}
		synctest.Wait()
		if got := clientsOf(t, healthy); got.HeldBytes > 3<<20 {
			t.Errorf("got %+v when all is read, want but a spare buffer each", got)
		}
		if text := log.String(); !strings.Contains(text, "slow clients dropped\" clients=2") {
			t.Errorf("logged %s", text)
		}
	})
}

// askWithoutReading sends n queries at once, and reads their replies only when all are queued. It
// returns how many have succeeded; the others have to be refused as busy.
func askWithoutReading(t *testing.T, p *peer, n int, data string) (succeeded int) {
	t.Helper()
	queries := make([]wire.Request, n)
	for i := range queries {
		queries[i] = command(uint64(i+1), data)
		queries[i].Op, queries[i].Level = wire.OpQuery, core.Linearizable
	}
	p.send(queries...)
	synctest.Wait()
	for range n {
		if r := p.next(); r.Outcome == wire.OutcomeOK {
			succeeded++
		} else if r.Outcome != wire.OutcomeBusy {
			t.Errorf("got %v: %s", r.Outcome, r.Message)
		}
	}
	return succeeded
}

func TestUnreadRepliesOfAnAnonymousClientHaveAShare(t *testing.T) {
	withBudget(t, io.Discard, 16<<20, func(connect func() *peer) {
		if n := askWithoutReading(t, connect(), 20, ""); n < 8 || n > 10 {
			t.Errorf("%d replies of 1 MiB were queued, want about 9/16 of the limit", n)
		}
	})
}

// TestLargeRepliesDoNotEndTheConnectionOfAGateway has no users, so the server cannot tell a gateway
// from another client.
func TestLargeRepliesDoNotEndTheConnectionOfAGateway(t *testing.T) {
	withBudget(t, io.Discard, 256<<20, func(connect func() *peer) {
		if n := askWithoutReading(t, connect(), 80, ""); n < 31 || n == 80 {
			t.Errorf("%d replies of 1 MiB were queued, want half of MaxPendingBytes", n)
		}
	})
}

// TestRequestsThatDoNotArriveAreBounded connects clients that send the first half of a large
// request.
func TestRequestsThatDoNotArriveAreBounded(t *testing.T) {
	withBudget(t, io.Discard, 4<<20, func(connect func() *peer) {
		healthy := connect()
		whole := command(1, strings.Repeat("x", 1<<20-64))
		half := whole.AppendFrame(nil)[:1<<20-1<<10]
		for range 16 {
			_, _ = connect().Write(half)
			<-time.After(time.Second)
		}
		if got := clientsOf(t, healthy); got.Dropped < 4 || got.HeldBytes > 4<<20 {
			t.Errorf("got %+v, want those dropped that were not refused, and no more than 4 MiB", got)
		}
		healthy.send(command(1, "some"))
		if r := healthy.next(); r.Outcome != wire.OutcomeOK {
			t.Errorf("a client that is not slow: got %+v", r)
		}
	})
}

// TestBusyClientsAreNotSlow connects many clients that read all replies, while their buffers exceed
// the common limit.
func TestBusyClientsAreNotSlow(t *testing.T) {
	withBudget(t, io.Discard, 1<<20, func(connect func() *peer) {
		healthy := connect()
		done := make(chan error)
		for range 20 {
			p := connect()
			go func() {
				var err error
				for id := uint64(1); id <= 50 && err == nil; id++ {
					r := command(id, "some")
					if _, err = p.Write(r.AppendFrame(nil)); err == nil {
						_, err = p.frames.Next()
					}
				}
				done <- err
			}()
		}
		for range 20 {
			if err := <-done; err != nil {
				t.Errorf("a client that reads: %v", err)
			}
		}
		if got := clientsOf(t, healthy); got.Dropped != 0 {
			t.Errorf("got %+v, want none dropped", got)
		}
	})
}
