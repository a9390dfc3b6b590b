package client

import (
	"errors"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// inWindow runs a test with a connection without a server. start starts a query of a user.
func inWindow(
	t *testing.T, window uint32, test func(c *conn, start func(string, time.Duration) *exchange),
) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer there.Close()
		c := newConn(here, "nobody", wire.Welcome{Window: window})
		defer c.fail(errServerClosed)
		test(c, func(user string, limit time.Duration) *exchange {
			x := newExchange().(*exchange)
			x.user, x.request.Op = user, wire.OpQuery
			if err := c.start(x, time.Now().Add(limit)); err != nil {
				t.Fatal(err)
			}
			return x
		})
	})
}

// send takes the frames that are ready, as the writer would.
func (c *conn) send() {
	for {
		c.mu.Lock()
		c.removeDropped()
		isIdle := c.isIdle()
		c.mu.Unlock()
		if isIdle {
			return
		}
		c.collect(nil)
	}
}

func (c *conn) replyTo(id uint64) { c.settle([]wire.Reply{{ID: id}}, make([]*exchange, 1)) }

func TestOneUserLeavesRoomInTheWindow(t *testing.T) {
	const window = 1024
	inWindow(t, window, func(c *conn, start func(string, time.Duration) *exchange) {
		for range 3 { // the server still has the queries that were given up
			for range 1500 {
				start("bob", time.Second)
			}
			ann := start("ann", time.Second)
			c.send()
			if !ann.sent() || c.taken < window/4*3 || c.taken > window/8*7 {
				t.Fatalf("ann's query is sent: %v; the server has %d", ann.sent(), c.taken)
			}
			c.replyTo(ann.request.ID)
			<-time.After(2 * time.Second)
			synctest.Wait()
		}
	})
}

func TestLanesKeepOrderAndEndEmpty(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	inWindow(t, 32, func(c *conn, start func(string, time.Duration) *exchange) {
		var all []*exchange
		var replied uint64
		for range 5000 {
			switch n := random.IntN(20); {
			case n < 10:
				limit := time.Duration(1+random.IntN(30)) * time.Millisecond
				all = append(all, start([]string{"", "ann", "bob", "bob"}[n%4], limit))
			case n < 12 && len(all) > 0:
				x := all[len(all)-1-random.IntN(min(len(all), 50))]
				c.mu.Lock()
				isOpen := !x.settled
				c.mu.Unlock()
				if isOpen {
					c.cancel(x, errExpired)
				}
			case n < 14:
				<-time.After(time.Millisecond)
				synctest.Wait()
				c.send()
			case replied < c.taken: // only send changes it
				replied++
				c.replyTo(replied)
			}
		}
		<-time.After(time.Second)
		for synctest.Wait(); replied < c.taken; replied++ {
			c.replyTo(replied + 1)
		}
		last := map[string]uint64{}
		for _, x := range all {
			if !x.settled || x.sent() && x.request.ID < last[x.user] {
				t.Fatalf("%q: id %d after %d, settled: %v", x.user, x.request.ID, last[x.user], x.settled)
			}
			last[x.user] = max(last[x.user], x.request.ID)
		}
		if l := c.lanes; len(l.byUser)+len(l.delayed)+len(l.owed) > 0 {
			t.Errorf("left: %+v", l)
		}
	})
}

func TestOneUserLeavesRoomAmongPendingCalls(t *testing.T) {
	c, err := New(Config{Endpoints: []string{"nobody"}, MaxPending: 1024})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	admit := func(user string, pending int64) error {
		return (&call{client: c, task: task{user: user}}).admit(pending)
	}
	n := int64(1)
	for ; admit("bob", n) == nil; n++ {
	}
	if !errors.Is(admit("bob", n), access.ErrQuota) || admit("ann", n) != nil || n < 768 {
		t.Errorf("with %d calls, bob gets %v and ann %v", n, admit("bob", n), admit("ann", n))
	}
}
