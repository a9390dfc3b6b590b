package grpcapi_test

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/grpcapi"
)

// serve serves a service on loopback until the test ends, and returns a connection to it.
func serve(t *testing.T, s core.Service) *grpc.ClientConn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := dial(t, l.Addr().String()) // first, so that it is closed after the server
	serveOn(t, l, s)
	return c
}

// inMemory tests a server in virtual time, where a busy machine cannot miss a deadline.
func inMemory(t *testing.T, s core.Service, test func(*testing.T, apipb.MachineClient)) {
	synctest.Test(t, func(t *testing.T) {
		l := bufconn.Listen(1 << 16)
		serveOn(t, l, s)
		connect := func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }
		test(t, apipb.NewMachineClient(dial(t, "passthrough:node", grpc.WithContextDialer(connect))))
	})
}

func serveOn(t *testing.T, l net.Listener, s core.Service) {
	server := grpcapi.New(grpcapi.Config{}, grpcapi.Node{
		MaxRequestBytes: 1 << 20, Log: slog.New(slog.DiscardHandler),
	})
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l, s) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := server.Drain(ctx); err != nil {
			t.Error(err)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func dial(t *testing.T, address string, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	options = append(options, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(2*api.MaxLargeReplyBytes)))
	c, err := grpc.NewClient(address, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// with returns the context of a call with metadata, in pairs.
func with(t *testing.T, pairs ...string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), pairs...)
}

// bodyOf returns an error as the suite has it, from the status and the trailer of a call.
func bodyOf(err error, trailer metadata.MD) (int, api.Body) {
	first := func(name string) string { return append(trailer.Get(name), "")[0] }
	s := status.Convert(err)
	return int(s.Code()), api.Body{
		Error: first("raft-error"), Leader: first("raft-leader"), Outcome: first("raft-outcome"),
		Message: s.Message(),
	}
}

func TestOutcomes(t *testing.T) {
	apitest.GRPC(t, func(t *testing.T, s core.Service, kind core.RequestKind) (int, api.Body) {
		var trailer metadata.MD
		var err error
		inMemory(t, s, func(t *testing.T, c apipb.MachineClient) {
			call := c.Call
			if kind == core.RequestQuery {
				call = c.Query
			}
			_, err = call(with(t, "raft-timeout", "200ms"), &apipb.Request{Name: "any"},
				grpc.Trailer(&trailer))
		})
		return bodyOf(err, trailer)
	})
}
