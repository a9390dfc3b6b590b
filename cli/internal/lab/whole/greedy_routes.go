package whole

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/server"
)

// greedyRoutesPort is where the nodes of a greedy world serve routes.
const greedyRoutesPort = "8290"

// throughRoutes returns the way of a stranger, who needs no credentials.
func throughRoutes() way {
	return way{
		name: "the port for routes", protocols: []string{byHTTP}, budgetBytes: littleMemory,
		begin: takingRoutes,
	}
}

// openRoutes opens the port without rates, so that only the memory limits a stranger.
func openRoutes(c *server.Config) {
	host, _, _ := net.SplitHostPort(c.APIListen)
	c.Routes = server.Routes{
		Listen: net.JoinHostPort(host, greedyRoutesPort),
		Rate:   server.RouteRate{Commands: -1, Queries: -1, Host: -1},
	}
}

// takingRoutes leaves bodies unfinished and responses unread at every node.
func takingRoutes(w *greedyWorld, ctx context.Context) {
	requests := []string{
		"POST /note HTTP/1.1\r\nHost: a\r\nContent-Length: 65000\r\n\r\n" + strings.Repeat("x", 64_000),
		"GET /large HTTP/1.1\r\nHost: a\r\n\r\n",
	}
	for i := range 200 * w.nodes {
		address := net.JoinHostPort(fmt.Sprint(w.Host(w.ids()[i%w.nodes]).IP), greedyRoutesPort)
		request := requests[0]
		if i/w.nodes%10 == 0 {
			request = requests[1]
		}
		w.running.Go(func() { // ends with ctx
			conn, err := w.Dial(ctx, address)
			if err != nil {
				return
			}
			defer conn.Close()
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			_, _ = conn.Write([]byte(request)) // the node may refuse it
			<-ctx.Done()
		})
		time.Sleep(time.Millisecond)
	}
	for i, b := range w.budgets {
		w.judge.holds(memoryRule, "strangers", !b.IsShort(),
			"one host has made the memory of process %d short: %d bytes of %d", i+1, b.Used(), b.Limit())
	}
}
