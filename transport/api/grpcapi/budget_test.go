package grpcapi_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/grpcapi"
)

// TestCallsThroughAnHTTPServerCountInTheBudget uses the way of calls behind a proxy, under TLS.
func TestCallsThroughAnHTTPServerCountInTheBudget(t *testing.T) {
	m, err := scripting.New(scripting.Default(), scripting.Config{Readers: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	const limit = 16 << 20
	budget := core.NewBudget(limit)
	s := grpcapi.New(grpcapi.Config{}, grpcapi.Node{
		Log: slog.New(slog.DiscardHandler), Budget: budget,
	})
	go s.Serve(bufconn.Listen(1), apitest.NewNode(m))
	defer s.Drain(context.Background())
	web := httptest.NewUnstartedServer(s.GRPCHandler())
	web.EnableHTTP2 = true
	web.StartTLS()
	defer web.Close()
	roots := x509.NewCertPool()
	roots.AddCert(web.Certificate())
	c, err := grpc.NewClient(web.Listener.Addr().String(),
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots})))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, step := range []struct {
		others, size int
		want         codes.Code
	}{
		{0, 900_000, codes.OK}, {limit, 10, codes.OK}, {limit, 900_000, codes.Unavailable},
		{2 * limit, 10, codes.Unavailable},
	} {
		budget.Add(step.others)
		_, err := apipb.NewMachineClient(c).Call(t.Context(), &apipb.Request{
			Name: "put",
			Args: []*structpb.Value{valueOf(t, "k"), valueOf(t, strings.Repeat("x", step.size))},
		})
		if status.Code(err) != step.want || err != nil && !strings.Contains(err.Error(), "16777216") {
			t.Errorf("%+v: got %v", step, err)
		}
		budget.Add(-step.others)
	}
}
