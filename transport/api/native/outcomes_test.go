package native_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestOutcomes(t *testing.T) {
	checkOutcomes(t, func(ctx context.Context, c *client.Client, kind core.RequestKind) error {
		_, err := c.Do(ctx, client.Request{Kind: kind, Data: []byte("any")})
		return err
	})
}

// TestOutcomesBehindAGateway has another API between the client and its user.
func TestOutcomesBehindAGateway(t *testing.T) {
	checkOutcomes(t, func(ctx context.Context, c *client.Client, kind core.RequestKind) error {
		_, err := api.Do(ctx, c.Service(), core.Request{Kind: kind, Data: []byte("any")})
		return err
	})
}

func checkOutcomes(
	t *testing.T, call func(context.Context, *client.Client, core.RequestKind) error,
) {
	apitest.Errors(t, func(t *testing.T, s core.Service, kind core.RequestKind) (outcome error) {
		config := native.Config{Grace: time.Millisecond}
		inMemory(t, config, s, func(t *testing.T, p *pipes, _ *native.Server) {
			c, err := client.New(client.Config{
				Endpoints: []string{"node:1"}, NoSession: true,
				Dial: func(context.Context, string) (net.Conn, error) { return p.dial(), nil },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			outcome = call(ctx, c, kind)
		})
		return outcome
	})
}
