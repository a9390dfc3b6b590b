package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed machine.lua
var machine string

// cluster has node processes, and a client that reads their status. One goroutine uses it.
type cluster struct {
	dir    string
	places []testcluster.Place // for all nodes that are ever added
	used   int                 // the number of places that nodes have had
	nodes  []*testcluster.Node // the members, and a node that is being added
	flags  []string            // of all nodes
	admin  *client.Client
}

// maxNodes bounds the nodes of a run, including removed ones.
const maxNodes = 8

// newCluster starts three nodes with the raft-node in programs, and waits for a leader.
func newCluster(dir, programs string, flags ...string) (*cluster, error) {
	c := &cluster{dir: dir, places: testcluster.Hosts(dir, maxNodes), used: 3, flags: flags}
	script := filepath.Join(dir, "churn.lua")
	if err := os.WriteFile(script, []byte(machine), 0o600); err != nil {
		return nil, err
	}
	var err error
	if c.admin, err = client.New(c.config()); err != nil {
		return nil, err
	}
	c.nodes, err = testcluster.Launch(raftNode(programs), c.places[:c.used],
		append([]string{"--script", script}, flags...)...)
	if err == nil {
		err = testcluster.Await(context.Background(), "a leader", func() bool {
			return c.leader() != nil
		})
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// raftNode returns the file of raft-node in a directory of programs.
func raftNode(programs string) string { return filepath.Join(programs, "raft-node") }

// config returns the configuration of all clients. It has the addresses of all places.
func (c *cluster) config() client.Config {
	config := client.Config{Cluster: core.ClusterIDOf(defaults.Cluster)}
	for _, p := range c.places {
		config.Endpoints = append(config.Endpoints, p.API)
	}
	return config
}

func (c *cluster) close() {
	_ = testcluster.Kill(c.nodes) // how they ended no longer matters
	_ = c.admin.Close()
}

// endpoints returns the value of --endpoints with the present members.
func (c *cluster) endpoints() string {
	var members []testcluster.Place
	for _, n := range c.nodes {
		members = append(members, n.Place)
	}
	return testcluster.Endpoints(members)
}

// command runs the raft-client of this version.
func (c *cluster) command(ctx context.Context, words ...string) (string, error) {
	return c.commandOf(ctx, c.dir, words...)
}

// commandOf runs the raft-client in a directory of programs.
func (c *cluster) commandOf(ctx context.Context, programs string, words ...string) (string, error) {
	command := exec.CommandContext(ctx, filepath.Join(programs, "raft-client"), words...)
	command.Dir, command.Env = c.dir, append(os.Environ(), "RAFT_ENDPOINTS="+c.endpoints())
	output, err := command.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("raft-client %s: %w: %s", strings.Join(words, " "), err, output)
	}
	return string(output), nil
}

// status returns the leader in the newest term and its status, or nil.
func (c *cluster) status() (leader *testcluster.Node, s core.GroupStatus) {
	return testcluster.Leader(c.admin, c.nodes)
}

func (c *cluster) leader() *testcluster.Node {
	n, _ := c.status()
	return n
}

// hasVoters reports whether the members are exactly these nodes, and all are voters.
func (c *cluster) hasVoters() bool {
	leader, s := c.status()
	if leader == nil || len(s.Members) != len(c.nodes) {
		return false
	}
	for _, m := range s.Members {
		isMember := slices.ContainsFunc(c.nodes, func(n *testcluster.Node) bool {
			return n.ID == m.ID && n.Addr == string(m.Addr)
		})
		if m.Role != "voter" || m.Outgoing || !isMember {
			return false
		}
	}
	return true
}
