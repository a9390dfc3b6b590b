package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed machine.lua
var machine string

// maxNodes bounds the nodes of a run, including removed ones. Their ports are chosen at the start,
// so that clients can have all endpoints. With -rules, more nodes are replaced.
const maxNodes, maxNodesOfRules = 16, 64

// cluster is a cluster with a network of proxies between its nodes.
type cluster struct {
	*testcluster.Cluster
	options options
	dir     string
	name    string // changes with each restore
	script  string // the value of --script
	network *network
	truth   truth
	gateway *testcluster.Node // nil without -rules
	mounts  []string          // the directories that are small disks

	mu       sync.Mutex
	findings []error // unexpected events
}

// newCluster starts the nodes of a cluster, and waits for a leader.
func newCluster(ctx context.Context, dir string, o options) (*cluster, error) {
	c := &cluster{
		options: o, dir: dir, name: fmt.Sprintf("chaos-%d", o.seed),
		script: filepath.Join(dir, "chaos.lua"), network: newNetwork(),
	}
	if err := c.prepare(); err != nil {
		c.network.close()
		return nil, err
	}
	for range nodes {
		c.Add(c.program("raft-node"), nil)
	}
	err := os.MkdirAll(c.backups(), 0o700)
	for _, n := range c.Members() {
		n.Args = c.flags(n.Place, "--peers", c.Places())
		err = errors.Join(err, c.start(n))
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

// prepare writes the script, and chooses the addresses of all nodes and their proxies.
func (c *cluster) prepare() error {
	text, most := machine, maxNodes
	if c.options.rules {
		text, most = rules.Script(1), maxNodesOfRules
	}
	if c.options.redis {
		c.script = "redis"
	} else if err := os.WriteFile(c.script, []byte(text), 0o600); err != nil {
		return err
	}
	places, err := testcluster.Ports(c.dir, most)
	if err == nil && c.options.disks {
		err = c.mountDisks(places)
	}
	if err != nil {
		return err
	}
	for i, p := range places {
		proxy, err := c.network.open(p.ID, p.Listen)
		if err != nil {
			return err
		}
		places[i].Addr = proxy.address()
	}
	c.Cluster, err = testcluster.New(places, client.Config{Cluster: core.ClusterIDOf(c.name)})
	return err
}

// program returns the file of a program.
func (c *cluster) program(name string) string { return filepath.Join(c.options.programs, name) }

// operate runs a command of raft-client, and returns its output.
func (c *cluster) operate(words ...string) (string, error) {
	command := exec.Command(c.program("tidelock"), append([]string{"client"}, words...)...)
	command.Env = []string{"RAFT_ENDPOINTS=" + testcluster.Endpoints(c.Places()), "RAFT_TIMEOUT=30s"}
	output, err := command.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w: %s%s", strings.Join(words, " "), err, output, exit.Stderr)
	}
	return string(bytes.TrimSpace(output)), err
}

// newcomer returns a node that is to join and is not started, or nil if no testcluster.Place is
// left.
func (c *cluster) newcomer() *testcluster.Node {
	present := c.Places()
	return c.Add(c.program("raft-node"), func(p testcluster.Place) []string {
		return c.flags(p, "--join", present)
	})
}

// flags returns the flags of a node; how is --peers or --join. Nodes have one to three threads.
func (c *cluster) flags(p testcluster.Place, how string, others []testcluster.Place) []string {
	flags := append(p.Flags(how, others), "--cluster", c.name, "--script", c.script,
		"--store.wal.segment", "1MiB", "--clock-drift", "1000", "--procs", fmt.Sprint(1+p.ID%3))
	if c.options.machines {
		flags = append(flags, "--zone", zoneOf(p.ID))
	}
	if c.options.store != "" {
		flags = append(flags, "--store", c.options.store)
	}
	if !c.options.rules {
		return append(flags, "--snapshot-entries", "2000")
	}
	return append(flags, "--snapshot-entries", "200", // these clients write less
		"--election", "1s", // or a busy computer causes elections that the truth does not know
		"--backup", fmt.Sprintf("file://%s?every=%v&keep=all&log=off", c.backups(), backupEvery))
}

// backups returns the directory for the scheduled backups of the present history.
func (c *cluster) backups() string { return filepath.Join(c.dir, "backups", c.name) }

// start starts a node or the gateway.
func (c *cluster) start(n *testcluster.Node) error {
	c.truth.setState(n, rules.Running)
	return n.Start()
}

// signal kills, stops, pauses or continues a node or the gateway.
func (c *cluster) signal(n *testcluster.Node, s syscall.Signal) error {
	c.truth.setState(n, stateAfter[s])
	if s == syscall.SIGSTOP || s == syscall.SIGCONT {
		return n.Signal(s)
	}
	return n.Stop(s)
}

var stateAfter = map[syscall.Signal]rules.State{
	syscall.SIGKILL: rules.Killed, syscall.SIGTERM: rules.Stopped, syscall.SIGSTOP: rules.Silent,
	syscall.SIGCONT: rules.Running,
}

// remove kills a node permanently.
func (c *cluster) remove(n *testcluster.Node) error {
	n.Retire()
	c.truth.setState(n, rules.Killed)
	return n.Remove()
}

// finding records an unexpected event.
func (c *cluster) finding(err error) {
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.findings = append(c.findings, err)
	}
}

func (c *cluster) hasFindings() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.findings) > 0
}

// judgeFindings adds the verdicts on unexpected events, after the nodes have stopped.
func (c *cluster) judgeFindings(v *testcluster.Verdicts) {
	for _, err := range c.findings {
		v.Fail("nodes", err)
	}
	if len(c.findings) == 0 {
		v.Pass("nodes", "none exited unexpectedly, all stopped cleanly")
	}
}

// close kills the remaining processes.
func (c *cluster) close() {
	if c.gateway != nil {
		c.finding(c.gateway.Stop(syscall.SIGKILL))
	}
	c.finding(c.Close())
	for _, dir := range c.mounts {
		c.finding(unmountDisk(dir))
	}
	c.network.close()
}
