package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// hold makes a node pass its requests to the test, without an answer.
func hold(n *node) <-chan core.Request {
	held := make(chan core.Request, 8)
	n.set(func(r core.Request) *core.Reply {
		held <- r
		return nil
	})
	return held
}

func TestNodeLearnsThatAQueryIsGivenUp(t *testing.T) {
	for _, how := range []string{"cancel", "timeout", "close"} {
		inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
			held := hold(nodes[0])
			c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Timeout: time.Minute})
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			c.Go(ctx, get("slow"), func(client.Reply, error) {})
			slow := <-held
			c.Go(context.Background(), get("other"), func(client.Reply, error) {})
			other := <-held
			if slow.IsAbandoned() {
				t.Errorf("%s: a query is abandoned while its client waits", how)
			}
			switch how {
			case "cancel":
				cancel()
			case "timeout":
				<-ctx.Done()
			case "close":
				_ = c.Close()
			}
			synctest.Wait()
			if !slow.IsAbandoned() || other.IsAbandoned() != (how == "close") {
				t.Errorf("%s: abandoned is %t, and %t for another query", how, slow.IsAbandoned(),
					other.IsAbandoned())
			}
		})
	}
}

// leaver is the caller of a client that can leave.
type leaver struct {
	hasLeft atomic.Bool
	replied chan core.Reply
}

func (l *leaver) Replied(_ uint64, r core.Reply) { l.replied <- r }
func (l *leaver) HasLeft(uint64) bool            { return l.hasLeft.Load() }

func TestForwardedQueryIsNotRepeatedForAClientThatHasLeft(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		held, l := hold(nodes[0]), &leaver{replied: make(chan core.Reply, 1)}
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, AttemptTimeout: time.Second})
		c.Forward(core.Request{Kind: core.RequestQuery, Data: []byte("x"), Caller: l}, client.Route{})
		r := <-held
		l.hasLeft.Store(true)
		reply := <-l.replied
		synctest.Wait()
		if reply.Err == nil || len(held) > 0 || !r.IsAbandoned() {
			t.Errorf("got %v after %d more attempts; abandoned is %t", reply.Err, len(held),
				r.IsAbandoned())
		}
	})
}

func TestForwardedEvaluationHasOneAttemptUntilItsClientLeaves(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		held, l := hold(nodes[0]), &leaver{replied: make(chan core.Reply, 1)}
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, AttemptTimeout: time.Second})
		query, _ := reserved.EncodeEval("1")
		c.Forward(core.Request{Kind: core.RequestQuery, Data: query, Caller: l}, client.Route{})
		r := <-held
		<-time.After(40 * time.Second)
		if r.IsAbandoned() || len(held) > 0 {
			t.Fatal("it was given up while its client waits")
		}
		l.hasLeft.Store(true)
		<-time.After(time.Second)
		if !r.IsAbandoned() || len(l.replied) == 0 {
			t.Error("it continues without its client")
		}
	})
}
