package redisapi

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// runSlowly answers a query as a machine does that needs so many milliseconds for it.
func (n *node) runSlowly(r core.Request, ms int64) {
	for range ms {
		<-time.After(time.Millisecond)
		if r.IsAbandoned() {
			n.ended.Add(1)
			r.Caller.Replied(r.Token, core.Reply{Err: context.DeadlineExceeded})
			return
		}
	}
	n.Node.Submit([]core.Request{r})
}

func TestQueryEndsWhenItsClientHangsUp(t *testing.T) {
	withRedis(t, func(n *node) {
		p := n.dial()
		p.say("set k v", "+OK")
		n.slow.Store(3000)
		p.say("get k", "")
		_ = p.Close()
		<-time.After(10 * time.Millisecond)
		if n.ended.Load() != 1 {
			t.Error("the query goes on")
		}
	})
}

func TestClientMaySendMoreDuringASlowQuery(t *testing.T) {
	for _, size := range []int{1, 2 * maxEarlyBytes} {
		withRedis(t, func(n *node) {
			p := n.dial()
			p.say("set k v", "+OK")
			n.slow.Store(900)
			p.say("get k", "")
			go func() { _, _ = io.WriteString(p, strings.Repeat("\r\n", size)+"ping\r\n") }()
			p.hear(time.Second, "$1 v +PONG")
		})
	}
}
