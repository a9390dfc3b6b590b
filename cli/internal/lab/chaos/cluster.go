package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed machine.lua
var machine string

// maxNodes bounds the nodes of a run, including removed ones. Their ports are chosen at the start,
// so that clients can have all endpoints.
const maxNodes = 16

// cluster is a cluster with a network of proxies between its nodes.
type cluster struct {
	*testcluster.Cluster
	program string
	flags   []string // of all nodes
	network *network

	mu       sync.Mutex
	findings []error // unexpected events
}

// newCluster starts the nodes of a cluster, and waits for a leader.
func newCluster(ctx context.Context, dir string, o options) (_ *cluster, err error) {
	name, script := fmt.Sprintf("chaos-%d", o.seed), filepath.Join(dir, "chaos.lua")
	if err = os.WriteFile(script, []byte(machine), 0o600); err != nil {
		return nil, err
	}
	if o.redis {
		script = "redis"
	}
	places, err := testcluster.Ports(dir, maxNodes)
	if err != nil {
		return nil, err
	}
	c := &cluster{program: o.node, network: newNetwork(), flags: []string{
		"--cluster", name, "--script", script, "--snapshot-entries", "2000",
		"--store.wal.segment", "1MiB", "--clock-drift", "1000",
	}}
	for i, p := range places {
		proxy, err := c.network.open(p.ID, p.Listen)
		if err != nil {
			c.network.close()
			return nil, err
		}
		places[i].Addr = proxy.address()
	}
	c.Cluster, err = testcluster.New(places, client.Config{Cluster: core.ClusterIDOf(name)})
	if err != nil {
		c.network.close()
		return nil, err
	}
	for range nodes {
		err = errors.Join(err, c.add("--peers", places[:nodes]).Start())
	}
	if err == nil {
		_, err = c.AwaitLeader(ctx)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// add returns a new node that is not started, or nil if there are maxNodes. how is --peers or
// --join. Nodes have one to three threads.
func (c *cluster) add(how string, others []testcluster.Place) *testcluster.Node {
	n := c.Add(c.program)
	if n != nil {
		n.Args = append(n.Flags(how, others), "--procs", fmt.Sprint(1+n.ID%3))
		n.Args = append(n.Args, c.flags...)
	}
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

// close kills the remaining processes.
func (c *cluster) close() {
	c.finding(c.Close())
	c.network.close()
}
