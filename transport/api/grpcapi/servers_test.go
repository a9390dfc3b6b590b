package grpcapi

import (
	"context"
	"net"
	"testing"

	"google.golang.org/grpc/peer"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// counting counts the calls that reach a supervisor.
type counting struct{ calls int }

func (c *counting) StartNode(context.Context, core.NodeID) error { c.calls++; return nil }
func (c *counting) StopNode(context.Context, core.NodeID) error  { c.calls++; return nil }

func TestServersAreForLoopbackOnly(t *testing.T) {
	for ends, want := range map[[2]string]int{
		{"127.0.0.1", "127.0.0.1"}: 2, {"::1", "::1"}: 2,
		{"192.0.2.1", "192.0.2.2"}: 0, {"192.0.2.1", "127.0.0.1"}: 0, {"127.0.0.1", "192.0.2.2"}: 0,
	} {
		nodes := new(counting)
		s := &servers{server: &Server{nodes: nodes}}
		ctx := peer.NewContext(t.Context(), &peer.Peer{
			Addr:      &net.TCPAddr{IP: net.ParseIP(ends[0])},
			LocalAddr: &net.TCPAddr{IP: net.ParseIP(ends[1])},
		})
		_, started := s.StartServer(ctx, &apipb.ServerRequest{Id: 1})
		_, stopped := s.StopServer(ctx, &apipb.ServerRequest{Id: 1})
		if nodes.calls != want || (started == nil) != (want > 0) || (stopped == nil) != (want > 0) {
			t.Errorf("%v: got %d calls, %v, %v; want %d calls", ends, nodes.calls, started, stopped, want)
		}
	}
}
