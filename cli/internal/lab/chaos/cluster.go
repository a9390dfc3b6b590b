package main

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed machine.lua
var machine string

// maxNodes bounds the nodes of a run, including removed ones. Their ports are chosen at the start,
// so that clients can have all endpoints.
const maxNodes = 16

// cluster has the node processes, the network between them, and a client for administration.
type cluster struct {
	name    string
	script  string // the value of --script
	places  []testcluster.Place
	network *network
	admin   *client.Client

	mu       sync.Mutex
	nodes    []*testcluster.Node // nodes[:used] are or were members; the others can be added
	used     int
	findings []error // unexpected events
}

// newCluster starts the nodes of a cluster.
func newCluster(dir string, o options) (_ *cluster, err error) {
	c := &cluster{
		name: fmt.Sprintf("chaos-%d", o.seed), script: filepath.Join(dir, "chaos.lua"),
		network: newNetwork(),
	}
	if err = os.WriteFile(c.script, []byte(machine), 0o600); err != nil {
		return nil, err
	}
	if o.redis {
		c.script = "redis"
	}
	if c.places, err = testcluster.Ports(dir, maxNodes); err != nil {
		return nil, err
	}
	if c.admin, err = client.New(c.config()); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	for i := range c.places {
		p := &c.places[i]
		proxy, err := c.network.open(p.ID, p.Listen)
		if err != nil {
			return nil, err
		}
		p.Addr = proxy.address()
		c.nodes = append(c.nodes, &testcluster.Node{Place: *p, Program: o.node})
	}
	c.used = nodes
	for _, n := range c.nodes[:nodes] {
		n.Args = c.flags(n, "--peers", c.places[:nodes])
		if err = n.Start(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// config returns the configuration of all clients.
func (c *cluster) config() client.Config {
	config := client.Config{Cluster: core.ClusterIDOf(c.name)}
	for _, p := range c.places {
		config.Endpoints = append(config.Endpoints, p.API)
	}
	return config
}

// flags returns the flags of a node; how is --peers or --join. Nodes have one to three threads.
func (c *cluster) flags(n *testcluster.Node, how string, others []testcluster.Place) []string {
	return append(n.Flags(how, others), "--cluster", c.name, "--script", c.script,
		"--snapshot-entries", "2000", "--store.wal.segment", "1MiB", "--clock-drift", "1000",
		"--procs", fmt.Sprint(1+n.ID%3))
}

// members returns the nodes that were not removed.
func (c *cluster) members() []*testcluster.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.nodes[:c.used]),
		(*testcluster.Node).IsRemoved)
}

// newcomer returns an unused node, which is not started, or nil if there are maxNodes.
func (c *cluster) newcomer() *testcluster.Node {
	var present []testcluster.Place
	for _, n := range c.members() {
		present = append(present, n.Place)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.used == maxNodes {
		return nil
	}
	n := c.nodes[c.used]
	n.Args = c.flags(n, "--join", present)
	c.used++
	return n
}

// status returns the leader in the newest term and its status, or nil.
func (c *cluster) status() (leader *testcluster.Node, s core.GroupStatus) {
	return testcluster.Leader(c.admin, c.members())
}

// leader returns the leader in the newest term, or nil.
func (c *cluster) leader() *testcluster.Node {
	n, _ := c.status()
	return n
}

// finding records an unexpected event.
func (c *cluster) finding(err error) {
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.findings = append(c.findings, err)
	}
}

// stop shuts down all nodes cleanly.
func (c *cluster) stop() {
	for _, n := range c.members() {
		c.finding(n.Stop(syscall.SIGTERM))
	}
}

// close kills the remaining processes.
func (c *cluster) close() {
	c.finding(testcluster.Kill(c.members()))
	c.network.close()
	_ = c.admin.Close()
}
