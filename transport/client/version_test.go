package client_test

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// earlier is a connection to a server that supports only version 1 of the protocol.
type earlier struct {
	net.Conn
	refused *atomic.Int64
	answer  []byte // instead of the server's
	greeted atomic.Bool
}

func (e *earlier) Write(p []byte) (int, error) {
	if hello, err := wire.DecodeHello(p); !e.greeted.Load() && err == nil && hello.Version != 1 {
		e.refused.Add(1)
		e.answer = wire.Welcome{Version: 1, Cluster: 7, Refusal: wire.RefusedVersion}.Append(nil)
		return len(p), nil
	}
	e.greeted.Store(true)
	return e.Conn.Write(p)
}

func (e *earlier) Read(p []byte) (int, error) {
	if e.greeted.Load() {
		return e.Conn.Read(p)
	}
	n := copy(p, e.answer)
	e.answer = e.answer[n:]
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// TestEarlierServersAreUnderstood checks that the client uses version 1 after a refusal, and tries
// the newer version again after a minute.
func TestEarlierServersAreUnderstood(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		var refused atomic.Int64
		var link net.Conn
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			var err error
			link, err = n.dial(ctx, address)
			return &earlier{Conn: link, refused: &refused}, err
		}
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: dial})
		for i, want := range []int64{1, 1, 1, 2, 2} {
			if _, err := c.Do(t.Context(), get("x")); err != nil || refused.Load() != want {
				t.Errorf("connection %d: %v, refused %d times, want %d", i, err, refused.Load(), want)
			}
			_ = link.Close()
			<-time.After(25 * time.Second)
		}
	})
}
