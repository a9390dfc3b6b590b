package server

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// withTransports is a configuration with transports of these names.
func withTransports(names string) Config {
	c := Config{ID: 1}
	for name := range strings.SplitSeq(names, ",") {
		c.Transports = append(c.Transports, Plugin{Name: name})
	}
	return c
}

func TestEachTransportListensOnItsOwn(t *testing.T) {
	for _, c := range []struct{ names, listen, advertise, want, found string }{
		{"tcp", "", "", "127.0.0.1:9001", "127.0.0.1:9001"},
		{"grpc", "h:1", "", "h:1", "h:1"},
		{"grpc", "grpc://h:1", "", "h:1", "h:1"},
		{"tcp", "grpc://h:1", "http://h:1", "h:1", "http://h:1"}, // from before a swap
		{"tcp,grpc", "grpc://h:1", "", "127.0.0.1:9001,grpc://h:1", "127.0.0.1:9001"},
		{"tcp,grpc", "grpc://h:1, g:2", "", "g:2,grpc://h:1", "g:2"},
		{"tcp,grpc", "tcp://g:2,grpc://h:2", "", "g:2,grpc://h:2", "g:2"},
		{"tcp,grpc", "grpc://[::]:0,0.0.0.0:0", "grpc://h:9", "0.0.0.0:0,grpc://[::]:0", "grpc://h:9"},
	} {
		config := withTransports(c.names)
		config.Listen, config.Advertise = c.listen, c.advertise
		got, err := config.complete()
		if err != nil {
			t.Errorf("%s %s: %v", c.names, c.listen, err)
			continue
		}
		found := got.Members().Members[0].Addr
		if got.peersAt() != c.want || found != core.Addr(c.found) {
			t.Errorf("%s %s: got %s, found at %s, want %s, %s", c.names, c.listen, got.peersAt(), found,
				c.want, c.found)
		}
	}
}

// TestPeersByTransport: an address for peers may name a transport, one for clients may not.
func TestPeersByTransport(t *testing.T) {
	config := withTransports("tcp,grpc")
	config.Peers = []Peer{{ID: 2, Addr: "grpc://b:9102"}, {ID: 3, Addr: "c:9003"}}
	config.Listen = "grpc://127.0.0.1:9101"
	got, err := config.complete()
	want := []Peer{{2, "grpc://b:9102", "b:8102"}, {3, "c:9003", "c:8103"}}
	if err != nil || !slices.Equal(got.Peers, want) {
		t.Errorf("got %+v, %v, want %+v", got.Peers, err, want)
	}
	for peer, want := range map[Peer]string{
		{ID: 2, Addr: "grpc://b"}:  `server: Config.Peers: "grpc://b" is not host:port`,
		{ID: 2, Addr: "grpc://:1"}: `server: Config.Peers: "grpc://:1" names no host`,
		{ID: 2, API: "grpc://b:1"}: `server: Config.Peers.API: "grpc://b:1" is not host:port`,
	} {
		config.Peers = []Peer{peer}
		if _, err := config.complete(); err == nil || err.Error() != want {
			t.Errorf("%v: got %v, want %s", peer, err, want)
		}
	}
}

// TestEachTransportHasItsOptions starts a node with two, of which one cannot be opened, and then
// with options that are wrong for one.
func TestEachTransportHasItsOptions(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	config := withTransports("tcp,grpc")
	config.Dir, config.APIListen = t.TempDir(), "127.0.0.1:0"
	config.Listen = "127.0.0.1:0,grpc://" + taken.Addr().String()
	err = Run(t.Context(), config)
	if err == nil || !strings.Contains(err.Error(), "transport grpc: grpc: listen on") {
		t.Errorf("got %v", err)
	}
	config.Transports[1].Options = map[string]string{"tls.cert": "nowhere"}
	err = Run(t.Context(), config)
	if err == nil || !strings.HasPrefix(err.Error(), "transport grpc: plugins: invalid option: ") {
		t.Errorf("got %v", err)
	}
}

// TestDiscoveryAdvertisesEachTransport has the flags of a swap, beside a file without bind.
func TestDiscoveryAdvertisesEachTransport(t *testing.T) {
	for _, c := range []struct{ names, listen, advertise, want string }{
		{"tcp", "", "h", "0.0.0.0:8101 {h:9001 [tcp://h:9001]}"},
		{"tcp", "g:1", "", "127.0.0.1:8101 {g:1 [tcp://g:1]}"},
		{"tcp,grpc", "grpc://g:2", "h", "0.0.0.0:8101 {h:9001 [tcp://h:9001 grpc://g:2]}"},
		{"tcp,grpc", "grpc://:2", "h", "0.0.0.0:8101 {h:9001 [tcp://h:9001 grpc://h:2]}"},
		{"tcp,grpc", "grpc://:2", "grpc://h", "0.0.0.0:8101 {grpc://h:2 [tcp://h:9001 grpc://h:2]}"},
		{"tcp,grpc", "g:1,grpc://g:2", "h", "127.0.0.1:8101 {h:1 [tcp://h:1 grpc://h:2]}"},
		{"grpc", "grpc://g:2", "", "0.0.0.0:8101 {grpc://g:2 [grpc://g:2]}"},
		{"grpc", "grpc://:2", "h:1", "0.0.0.0:8101 {grpc://h:1 [grpc://h:1 grpc://h:2]}"},
	} {
		config := withTransports(c.names)
		config.ID, config.Discovery.Names = 0, []string{"db"}
		config.Listen, config.Advertise, config.Insecure = c.listen, c.advertise, true
		for range 2 { // a complete configuration stays as it is
			config = must(config.complete())
			a := config.peerAddresses()
			if got := fmt.Sprintf("%s {%s %s}", config.APIListen, a.Advertised, a.All); got != c.want {
				t.Errorf("%s %s %s: got %s, want %s", c.names, c.listen, c.advertise, got, c.want)
			}
		}
	}
}

// TestUpgradeOpensNoClientPortWithoutTLS has flags with which version 0.7 starts.
func TestUpgradeOpensNoClientPortWithoutTLS(t *testing.T) {
	var log strings.Builder
	c := withTransports("grpc")
	c.ID, c.Discovery.Names, c.Listen = 0, []string{"192.0.2.1"}, "grpc://192.0.2.2:9101"
	c.Log = slog.New(slog.NewTextHandler(&log, nil))
	c = must(c.complete())
	err := c.checkListeners()
	if c.APIListen != "127.0.0.1:8101" || err != nil || !strings.Contains(log.String(), "--bind") {
		t.Errorf("got the client port %s, %v and the log %q; want loopback and a warning", c.APIListen,
			err, &log)
	}
}
