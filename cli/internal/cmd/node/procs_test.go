package node

import (
	"runtime"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestNodesThatShareProcessorsUseOneThread(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	const unchanged = 7
	all := runtime.NumCPU()
	for _, c := range []struct {
		address, variable string
		peers, flag, want int
	}{
		{"", "", all, 0, 1}, {"127.0.0.2:9002", "", all, 0, 1}, {"grpc://[::1]:9002", "", all, 0, 1},
		{"", "", all - 1, 0, unchanged}, {"db2:9002", "", all, 0, unchanged},
		{"", "7", all, 0, unchanged}, {"", "7", all, 3, 3},
	} {
		runtime.GOMAXPROCS(unchanged)
		t.Setenv("GOMAXPROCS", c.variable)
		setProcs(c.flag, server.Config{Peers: slices.Repeat([]server.Peer{{Addr: c.address}}, c.peers)})
		if got := runtime.GOMAXPROCS(0); got != c.want {
			t.Errorf("%+v: got %d threads", c, got)
		}
	}
}

func TestLoopbackNamesOfDiscoveryCountAsLocalNodes(t *testing.T) {
	for want, names := range map[int][]string{
		1: {"db.example.org", "10.0.0.2"},
		3: {"127.0.0.1", "127.0.0.2:9100", "[::1]:9100", "10.0.0.4"},
	} {
		if got := localNodes(server.Config{Discovery: server.Discovery{Names: names}}); got != want {
			t.Errorf("%v: got %d nodes, want %d", names, got, want)
		}
	}
}
