package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// discoveringConfigs returns the configurations of n nodes on this host, which find the first
// three and themselves.
func discoveringConfigs(t *testing.T, n int) (configs []Config) {
	var names []string
	for i := range n {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		t.Cleanup(func() { _ = listener.Close() }) // unless a node has
		names = append(names, listener.Addr().String())
		configs = append(configs, Config{
			Dir: t.TempDir(), Listen: fmt.Sprintf("127.0.0.1:%d", 1+i), APIListen: "127.0.0.1:0",
			Cluster: t.Name(), Transports: []Plugin{{Name: "memory"}},
			Discovery: Discovery{
				Listen: names[i], Open: func(string, string) (net.Listener, error) { return listener, nil },
			},
		})
	}
	for i := range configs {
		configs[i].Discovery.Names = names[:max(min(n, 3), i+1)]
	}
	return configs
}

func startDiscovering(t *testing.T, c Config) *Node {
	n := must(Start(t.Context(), c))
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func TestInitFormsOneClusterAndJoinsAreAudited(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	configs := discoveringConfigs(t, 4)
	var n *Node
	for _, c := range configs[:3] {
		n = startDiscovering(t, c)
	}
	if s := n.Status(); s.Node != 0 || s.Discovery.State != core.DiscoveryWaiting {
		t.Fatalf("before Init: got %+v", s)
	}
	var calls sync.WaitGroup
	results := make([]error, 2)
	for i := range results {
		calls.Go(func() { _, results[i] = Init(ctx, configs[i]) })
	}
	must(n.Call(ctx, "put", "greeting", "hello")) // waits for the cluster
	if g, _ := n.Status().Group(core.DefaultGroup); len(g.Members) != 3 ||
		slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool { return m.Role != "voter" }) {
		t.Errorf("a write was acknowledged by %+v", g.Members)
	}
	calls.Wait()
	if !slices.Contains(results, nil) || !errors.Is(errors.Join(results...), ErrClusterExists) {
		t.Errorf("two calls of Init: got %v", results)
	}

	for _, change := range []access.Change{
		{Op: access.AddUser, User: "ada", Grants: []access.Grant{{Role: access.Admin}}},
		{Op: access.Enable},
	} {
		data := access.Encode(access.Request{Change: &change})
		must(n.Do(ctx, core.Request{Kind: core.RequestAccess, Data: data}))
	}
	if got := must(startDiscovering(t, configs[3]).Query(ctx, "get", "greeting")); got != "hello" {
		t.Errorf("the new node: got %v", got)
	}
	data := access.Encode(access.Request{Audit: true})
	trail := string(must(n.Do(ctx, core.Request{Kind: core.RequestAccess, Data: data})).Result.Value)
	if !strings.Contains(trail, "cluster join node 4 at 127.0.0.1:4, from 127.0.0.1:") {
		t.Errorf("got the audit trail %s", trail)
	}
}

func TestNodeOnLoopbackStartsWithoutDNS(t *testing.T) {
	c := Config{Bind: "127.0.0.2", Discovery: Discovery{
		Names:   []string{"db"},
		Resolve: func(context.Context, string) ([]string, error) { return nil, errors.New("no DNS") },
	}}
	if err := c.CheckListeners(); err != nil {
		t.Error(err)
	}
}

func TestBindThatDoesNotResolveIsNoErrorOfTheConfiguration(t *testing.T) {
	err := Config{Bind: "db1", Discovery: Discovery{
		Names:   []string{"db"},
		Resolve: func(context.Context, string) ([]string, error) { return nil, errors.New("no DNS") },
	}}.CheckListeners()
	if err == nil || errors.Is(err, ErrConfig) {
		t.Errorf("got %v", err)
	}
}

func TestFounderThatNobodyJoinsServesNothing(t *testing.T) {
	c := discoveringConfigs(t, 1)[0]
	founder := nodedir.NewIdentity(1, c.Cluster, "wal")
	founder.Forming = true
	if err := founder.Write(vfs.OS(), c.Dir); err != nil {
		t.Fatal(err)
	}
	n := startDiscovering(t, c)
	plan := core.Change{Plan: true, Steps: []core.ChangeStep{
		{Op: core.ChangeAdd, Node: 2, Addr: "127.0.0.1:2"},
	}}
	must(n.Do(t.Context(), core.Request{Kind: core.RequestChange, Data: directory.Encode(plan)}))
	for _, kind := range []core.RequestKind{core.RequestCommand, core.RequestQuery} {
		_, err := n.Do(t.Context(), core.Request{Kind: kind, Local: true})
		if !errors.Is(err, core.ErrNotLeader) || !strings.Contains(err.Error(), "forming") {
			t.Errorf("kind %d: got %v", kind, err)
		}
	}
	g, _ := n.Status().Group(core.DefaultGroup)
	if g.Role != "leader" || g.UnreadyCause != core.UnreadyForming {
		t.Errorf("got %+v", g)
	}
}

// TestWaitingNodesStartFromDataThatAppears gives two of three nodes their data back. The log of one
// is at first incomplete.
func TestWaitingNodesStartFromDataThatAppears(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	old, configs := discoveringConfigs(t, 3), discoveringConfigs(t, 3)
	var nodes []*Node
	for _, c := range old {
		nodes = append(nodes, startDiscovering(t, c))
	}
	must(Init(ctx, old[0]))
	must(nodes[0].Call(ctx, "put", "greeting", "hello"))
	for _, n := range nodes {
		must(n.Query(ctx, "get", "greeting"))
	}
	for _, n := range nodes {
		check(n.Close())
	}
	for i, c := range configs {
		nodes[i] = startDiscovering(t, c)
	}

	segment := must(filepath.Glob(filepath.Join(old[1].Dir, "node*", "wal", "*.wal")))[0]
	whole := must(os.ReadFile(segment))
	check(os.Truncate(segment, 100))
	for i, c := range configs[:2] {
		check(os.Remove(filepath.Join(old[i].Dir, nodedir.PathLockName)))
		check(os.CopyFS(c.Dir, os.DirFS(old[i].Dir)))
	}
	if _, err := Init(ctx, configs[2]); !errors.Is(err, ErrClusterExists) {
		t.Fatalf("Init beside the data: got %v", err)
	}
	for !strings.Contains(nodes[1].Status().Unreached, "cannot be used yet") {
		select {
		case <-ctx.Done():
			t.Fatalf("with half a log: got %+v", nodes[1].Status())
		case <-nodes[1].Done():
			t.Fatalf("with half a log: got %v", nodes[1].Close())
		case <-time.After(minPause):
		}
	}
	check(os.WriteFile(strings.Replace(segment, old[1].Dir, configs[1].Dir, 1), whole, 0o600))
	for i, n := range nodes {
		if got := must(n.Query(ctx, "get", "greeting")); got != "hello" {
			t.Errorf("host %d: got %v", i, got)
		}
	}
}

// TestLateVolumeOfANodeThatHasJoinedIsNoDamage checks the error, because systemd does not restart a
// node with damaged data.
func TestLateVolumeOfANodeThatHasJoinedIsNoDamage(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	configs := discoveringConfigs(t, 3)
	var nodes []*Node
	for _, c := range configs {
		n := must(Start(ctx, c))
		defer n.Close()
		nodes = append(nodes, n)
	}
	must(Init(ctx, configs[0]))
	for _, n := range nodes {
		must(n.Call(ctx, "put", "greeting", "hello"))
	}
	for i, isOfCluster := range []bool{true, false} {
		path, volume := configs[i].Dir, t.TempDir()
		earlier := must(nodedir.ReadIdentity(vfs.OS(), must(filepath.Glob(path + "/node*"))[0]))
		earlier.Disk++
		if !isOfCluster {
			earlier.History.ID++
		}
		dir := filepath.Join(volume, "node7")
		err := errors.Join(os.Mkdir(dir, 0o700), earlier.Write(vfs.OS(), dir),
			os.Rename(path, path+".below"), os.Rename(volume, path))
		if err != nil {
			t.Fatal(err)
		}
		<-nodes[i].Done()
		err = nodes[i].Close()
		if err == nil || errors.Is(err, core.ErrCorrupt) == isOfCluster {
			t.Errorf("a volume of this cluster: %v: got %v", isOfCluster, err)
		}
	}
}
