package whole

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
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
