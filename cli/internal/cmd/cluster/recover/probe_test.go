package recover

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestSlowLookupHidesNoMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resolver := port.NewResolver(func(ctx context.Context, _ string) ([]string, error) {
			select {
			case <-time.After(5 * time.Second): // the first name server is down
				return []string{"10.0.0.2"}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		})
		defer resolver.Close()
		accept := func(context.Context, string) (net.Conn, error) {
			near, far := net.Pipe()
			return near, far.Close()
		}
		var o connect.Options
		o.Resolve = client.Config{Resolve: resolver.LookupHost}.Addresses
		o.DialPeer = func(ctx context.Context, address string) (net.Conn, error) {
			return resolver.Dial(ctx, address, accept)
		}
		m := core.Member{ID: 2, Addr: "h2:9002"}
		got := probe(t.Context(), new(connecttest.Cluster), o, client.Origin{}, m)
		if got.State != stateOccupied {
			t.Errorf("got %s (%s), want %s", got.State, got.Seen, stateOccupied)
		}
	})
}
