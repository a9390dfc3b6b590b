package client_test

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// slowRate is the bytes a second of a slow link, in each direction.
const slowRate = 64 << 10

// dialSlowly returns a Dial whose connections have slowRate, and buffers of some writes. A write
// arrives in parts of at most 1 KiB, and never together with another.
func (n network) dialSlowly(buffered int) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		far, err := n.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		here, near := net.Pipe()
		go trickle(far, near, buffered) // these end with the connection
		go trickle(near, far, buffered)
		return here, nil
	}
}

func trickle(dst, src net.Conn, buffered int) {
	parts := make(chan []byte, buffered)
	go func() { // ends with src
		defer close(parts)
		for {
			part := make([]byte, 1<<10)
			n, err := src.Read(part)
			if err != nil {
				return
			}
			parts <- part[:n]
		}
	}()
	defer dst.Close()
	var err error
	for part := range parts {
		if err == nil {
			<-time.After(time.Duration(len(part)) * time.Second / slowRate)
			_, err = dst.Write(part)
		}
	}
}

// onSlowLinks runs a test with a client and with a view, each on links with and without buffers.
func onSlowLinks(t *testing.T, test func(*testing.T, cluster, *client.Client)) {
	for _, isView := range []bool{false, true} {
		for _, buffered := range []int{0, 4096} {
			inBubble(t, 2, func(t *testing.T, nodes cluster, n network) {
				c := open(t, client.Config{
					Endpoints: nodes.addrs(), Dial: n.dialSlowly(buffered), Timeout: time.Minute,
					AttemptTimeout: client.DefaultAttemptTimeout,
				})
				used := c
				if isView {
					used, _ = c.On(core.DefaultMachine)
				}
				test(t, nodes, used)
				if err := c.Close(); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Minute) // the links deliver their last bytes
			})
		}
	}
}

func TestSlowLinkCarriesEachRequestOnce(t *testing.T) {
	for name, k := range map[string]struct{ calls, sent, received int }{
		"upload":         {1, 1 << 20, 1},
		"download":       {1, 1, 1 << 19},
		"large uploads":  {20, 50_000, 1},
		"small uploads":  {900, 900, 1},
		"small download": {500, 1, 900},
	} {
		t.Run(name, func(t *testing.T) {
			onSlowLinks(t, func(t *testing.T, nodes cluster, c *client.Client) {
				for _, n := range nodes {
					n.set(func(core.Request) *core.Reply {
						return n.echo(core.Request{Data: make([]byte, k.received)})
					})
				}
				var calls sync.WaitGroup
				for range k.calls {
					calls.Go(func() {
						if _, err := c.Do(t.Context(), get(string(make([]byte, k.sent)))); err != nil {
							t.Error(err)
						}
					})
					<-time.After(time.Millisecond) // so that each has its own write
				}
				calls.Wait()
				if got := nodes[0].asked.Load() + nodes[1].asked.Load(); got != int64(k.calls) {
					t.Errorf("the nodes got %d requests, want %d", got, k.calls)
				}
			})
		})
	}
}

// TestNodeIsLeftOnceNoBytesMove lets the first node take an upload, and then answer only others.
func TestNodeIsLeftOnceNoBytesMove(t *testing.T) {
	onSlowLinks(t, func(t *testing.T, nodes cluster, c *client.Client) {
		arrived := make(chan time.Time, len(nodes))
		for _, n := range nodes {
			n.set(func(r core.Request) *core.Reply {
				if len(r.Data) > 1 {
					arrived <- time.Now()
					if len(arrived) == 1 {
						return nil
					}
				}
				return n.echo(core.Request{})
			})
		}
		const upload = 3 * time.Second
		done := make(chan error, 1)
		c.Go(t.Context(), get(string(bytes.Repeat([]byte{1}, 3*slowRate))),
			func(_ client.Reply, err error) { done <- err })
		for <-time.After(upload + time.Second/10); len(done) == 0; <-time.After(time.Second / 10) {
			if _, err := c.Do(t.Context(), get("x")); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		first, second := <-arrived, <-arrived
		const want = client.RecoveryTime + client.DefaultAttemptTimeout
		if got := second.Sub(first) - upload; (got - want).Abs() > wire.SlowTime+time.Second/10 {
			t.Errorf("the node was left after %v, want %v", got, want)
		}
	})
}

func TestDeadlineEndsASlowUpload(t *testing.T) {
	onSlowLinks(t, func(t *testing.T, _ cluster, c *client.Client) {
		const timeout = 3 * time.Second
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		began, done := time.Now(), make(chan error, 1)
		c.Go(neverDone{ctx}, get(string(make([]byte, 1<<20))),
			func(_ client.Reply, err error) { done <- err })
		if err := <-done; err == nil || time.Since(began) != timeout {
			t.Errorf("got %v after %v, want an error after %v", err, time.Since(began), timeout)
		}
	})
}

// neverDone has only the deadline of a context, like the requests of a gateway.
type neverDone struct{ context.Context }

func (neverDone) Done() <-chan struct{} { return nil }

// TestNodesThatRefuseAtOnceAreAskedWithPauses has nodes that are cut off from their leader.
func TestNodesThatRefuseAtOnceAreAskedWithPauses(t *testing.T) {
	inBubble(t, 3, func(t *testing.T, nodes cluster, n network) {
		for _, node := range nodes {
			node.set(refuse(&core.NotLeaderError{}))
		}
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Timeout: 5 * time.Second})
		if _, err := c.Do(t.Context(), put("x")); err == nil || nodes[0].asked.Load() > 100 {
			t.Errorf("got %v after %d requests to one node", err, nodes[0].asked.Load())
		}
		for _, leader := range nodes {
			leader.set(leader.echo)
			began := time.Now()
			if _, err := c.Do(t.Context(), put("x")); err != nil || time.Since(began) > 0 {
				t.Errorf("node %d: got %v after %v, want no pause", leader.id, err, time.Since(began))
			}
			leader.set(refuse(&core.NotLeaderError{}))
		}
	})
}
