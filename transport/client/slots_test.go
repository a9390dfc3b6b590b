package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// metered counts the bytes that are written, and writes only while gate is empty.
type metered struct {
	net.Conn
	bytes *atomic.Int64
	gate  chan struct{}
}

func (m metered) Write(p []byte) (int, error) {
	m.gate <- struct{}{}
	<-m.gate
	m.bytes.Add(int64(len(p)))
	return m.Conn.Write(p)
}

// users is a client whose node answers with the token of each request.
type users struct {
	*client.Client
	link metered
}

func startUsers(t *testing.T, heldBytes int) users {
	n, u := newNetwork(), users{link: metered{bytes: new(atomic.Int64), gate: make(chan struct{}, 1)}}
	server := &node{id: 1}
	server.set(func(r core.Request) *core.Reply {
		return server.echo(core.Request{Data: []byte(r.Credentials.Key().Token)})
	})
	server.start(t, native.Config{Open: n.listen, MaxHeldBytes: heldBytes})
	u.Client = open(t, client.Config{
		Endpoints: []string{server.addr()},
		Dial: func(ctx context.Context, address string) (_ net.Conn, err error) {
			link := u.link
			link.Conn, err = n.dial(ctx, address)
			return link, err
		},
	})
	return u
}

func longToken(user int) string { return fmt.Sprint(user, ".", strings.Repeat("p", 1000), ".s") }

// ask sends a query of a user, and checks whose token the node has seen. User 0 has none.
func (u users) ask(ctx context.Context, t *testing.T, user int) {
	r, token := get("x"), ""
	if user > 0 {
		token = longToken(user)
		r.Credentials = &core.Credentials{Token: token}
	}
	reply, err := u.Do(ctx, r)
	if isRight := err == nil && string(reply.Value) == token; !isRight && ctx.Err() == nil {
		t.Errorf("user %d: got %.10q, %v", user, reply.Value, err)
	}
}

func TestEachRequestHasItsOwnLongToken(t *testing.T) {
	for name, k := range map[string]struct {
		users, heldBytes int
		isSentOnce       bool
	}{
		"all fit":            {200, 0, true},
		"more than slots":    {wire.MaxSlots + 100, 0, false},
		"a node has no room": {200, 1 << 20, false},
	} {
		for _, isView := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				const rounds = 4
				u := startUsers(t, k.heldBytes)
				if isView {
					u.Client, _ = u.On(core.DefaultMachine)
				}
				for i := range rounds * k.users {
					u.ask(t.Context(), t, i%k.users)
				}
				if got := u.link.bytes.Load(); (got < int64(k.users)*1500) != k.isSentOnce {
					t.Errorf("%s, view %v: %d bytes were sent", name, isView, got)
				}
			})
		}
	}
}

// TestChannelsHaveSlotsOfTheirOwn lets clients with other users share one connection. The node has
// room for the tokens of two clients at a time.
func TestChannelsHaveSlotsOfTheirOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pairs, each = 5, 20
		parent := startUsers(t, 1<<20)
		for range pairs {
			a, b := parent, parent
			a.Client, _ = parent.Share(client.Config{Endpoints: parent.Endpoints()})
			b.Client, _ = parent.Share(client.Config{Endpoints: parent.Endpoints()})
			for i := range 4 * each {
				a.ask(t.Context(), t, 1+i%each)
				b.ask(t.Context(), t, 100+i%each)
			}
			if err := errors.Join(a.Close(), b.Close()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if got := parent.link.bytes.Load(); got > pairs*2*each*1500 {
			t.Errorf("%d bytes were sent", got)
		}
	})
}

func TestStatusNeedsNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := startUsers(t, 1<<20)
		for user := range 200 {
			ctx := core.WithCredentials(t.Context(), &core.Credentials{Token: longToken(user)})
			if _, err := u.Status(ctx, ""); err != nil {
				t.Fatalf("user %d: %v", user, err)
			}
		}
	})
}

// TestCancelledRequestTakesNoTokenAlong cancels the first request of a user before it is sent.
func TestCancelledRequestTakesNoTokenAlong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := startUsers(t, 0)
		u.ask(t.Context(), t, 1)
		u.link.gate <- struct{}{}
		var calls sync.WaitGroup
		cancelled, cancel := context.WithCancel(t.Context())
		for i, user := range []int{1, 2, 2, 1, 3} {
			ctx := t.Context()
			if i == 1 {
				ctx = cancelled
			}
			calls.Go(func() { u.ask(ctx, t, user) })
			synctest.Wait()
		}
		cancel()
		synctest.Wait()
		<-u.link.gate
		calls.Wait()
	})
}
