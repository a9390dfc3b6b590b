package whole

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// The address of the leader names no transport, and its port for HTTP would not answer a probe by
// TCP.
func TestNewTransportOfTheFollowersCostsNoElection(t *testing.T) {
	withHosting(t, Options{Nodes: 3, Transport: HTTP}, func(t *testing.T, h hosting) {
		next := map[core.NodeID]Listener{}
		for _, id := range h.Running() {
			host := h.Host(id)
			next[id] = Listener{TCP, fmt.Sprint(host.IP, ":9100")}
			host.Stop()
			host.Listeners = []Listener{host.Listener(), next[id]}
			host.Start()
			h.Pass(3 * time.Second)
		}
		before := h.Host(1).Group()
		for _, id := range h.Running() {
			if id != before.Leader {
				operator(h).says("1", fmt.Sprint("cluster address ", id, " ", next[id]), "OK")
			}
		}
		h.Pass(3 * time.Second)
		if got := h.Host(1).Group().Term; got != before.Term {
			t.Errorf("got the term %d, want %d", got, before.Term)
		}
	})
}

func TestNodeClosesItsPortsAtTheSameTime(t *testing.T) {
	const routes, grace = "127.0.0.1:8200", 5 * time.Second
	o := Options{Nodes: 1, Adjust: func(c *server.Config) { c.Routes.Listen = routes }}
	withHosting(t, o, func(t *testing.T, h hosting) {
		for _, address := range []string{routes, h.Host(1).API} {
			conn := must(h.Dial(t.Context(), address))
			defer conn.Close()
			must(io.WriteString(conn, "POST /v1/commands/put HTTP/1.1\r\nHost: 127.0.0.1\r\n"+
				"Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{"))
		}
		h.Pass(100 * time.Millisecond)
		began := time.Now()
		h.Host(1).Stop()
		if took := time.Since(began); took < grace || took > grace+time.Second {
			t.Errorf("the stop took %v, want %v for the unfinished requests", took, grace)
		}
	})
}
