package server

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// fixedCluster has three nodes with fixed ids, whose client ports other hosts reach.
type fixedCluster struct {
	t     *testing.T
	files secure.Files
	nodes [4]*Node // by id
	dirs  [4]string
	token string
}

func newFixedCluster(t *testing.T) *fixedCluster {
	f := &fixedCluster{t: t, files: must(must(securetest.New(t.TempDir())).Shared("127.0.0.1"))}
	t.Cleanup(func() { f.stop(1, 2, 3) })
	return f
}

func (f *fixedCluster) config(id core.NodeID) Config {
	return Config{
		ID: id, Dir: f.dirs[id], Cluster: f.t.Name(), Transports: []Plugin{{Name: "memory"}},
		APIListen: exposedPort, APITLS: secure.API{Files: f.files}, ListenAPI: listenLocally,
		Peers:     []Peer{{ID: id%3 + 1}, {ID: (id+1)%3 + 1}},
		Discovery: Discovery{SaveToken: func(token string) error { f.token = token; return nil }},
	}
}

// startEmpty starts nodes on new directories.
func (f *fixedCluster) startEmpty(ids ...core.NodeID) {
	for _, id := range ids {
		f.dirs[id] = f.t.TempDir()
		f.nodes[id] = must(Start(f.t.Context(), f.config(id)))
	}
}

func (f *fixedCluster) stop(ids ...core.NodeID) {
	for _, id := range ids {
		if n := f.nodes[id]; n != nil {
			must(0, n.Close())
		}
		f.nodes[id] = nil
	}
}

// init calls Init for a node, after a change of its configuration.
func (f *fixedCluster) init(id core.NodeID, change func(*Config)) error {
	c := f.config(id)
	_, port, _ := net.SplitHostPort(f.nodes[id].Addr())
	c.APIListen = "0.0.0.0:" + port
	if change != nil {
		change(&c)
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
	defer cancel()
	_, err := Init(ctx, c)
	return err
}

func (f *fixedCluster) wantRefusal(got, want error, text string) {
	f.t.Helper()
	if !errors.Is(got, want) || !strings.Contains(got.Error(), text) {
		f.t.Errorf("got %v, want %v with %q", got, want, text)
	}
}

func TestOnlyInitFoundsAClusterThatOtherHostsReach(t *testing.T) {
	t.Parallel()
	f := newFixedCluster(t)
	f.startEmpty(1, 2) // a majority, for ten election timeouts
	f.wantRefusal(f.init(1, nil), ErrNotFormed, "node 3 at 127.0.0.1:9003 does not answer")
	f.startEmpty(3)
	f.wantRefusal(f.init(1, func(c *Config) { c.Dir = t.TempDir() }), ErrNotFormed, "on its host")
	for _, n := range f.nodes[1:] {
		if g := n.Status().Groups[0]; g.Term != 0 || g.UnreadyCause != core.UnreadyAwaitsInit {
			t.Fatalf("before Init: got term %d, %q", g.Term, g.Unready)
		}
	}

	must(0, f.init(2, nil))
	admin := must(client.New(client.Config{
		Endpoints: []string{f.nodes[3].Addr()}, Timeout: time.Minute,
		Credentials: &core.Credentials{Token: f.token},
		TLS:         must(secure.NewDialer(secure.Files{CA: f.files.CA}, "", nil)).Config(),
	}))
	defer admin.Close()
	must(admin.Do(t.Context(), nativeCall(core.RequestQuery, "len")))
	must(f.nodes[1].Call(t.Context(), "put", "order", "tea"))
	f.wantRefusal(f.init(1, nil), ErrClusterExists, "does not wait for init")

	f.stop(3)
	f.startEmpty(3) // a node that has lost its disk needs no Init
	if got := must(f.nodes[3].Query(t.Context(), "get", "order")); got != "tea" {
		t.Errorf("the node with a new disk: got %v", got)
	}

	f.stop(2, 3)
	f.startEmpty(2, 3)
	f.wantRefusal(f.init(2, nil), ErrClusterExists, "node")
}

func TestWhoNeedsInit(t *testing.T) {
	for name, c := range map[string]struct {
		Config
		want bool
	}{
		"loopback":    {Config{ID: 1, Peers: []Peer{{ID: 2}}}, false},
		"peer port":   {Config{ID: 1, Listen: "192.0.2.1:9001"}, true},
		"client port": {Config{ID: 1, APIListen: ":8101"}, true},
		"insecure":    {Config{ID: 1, Bind: "192.0.2.1", Insecure: true}, true},
		"no network":  {Config{ID: 1, Listen: "n:1", Transports: []Plugin{{Name: "memory"}}}, false},
		"AutoInit":    {Config{ID: 1, Bind: "192.0.2.1", AutoInit: true}, false},
		"Join":        {Config{ID: 1, Bind: "192.0.2.1", Peers: []Peer{{ID: 2}}, Join: true}, false},
	} {
		if got := must(c.complete()).needsInit(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
