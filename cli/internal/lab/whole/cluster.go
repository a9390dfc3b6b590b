// Package whole runs whole nodes and a gateway in one process, in the virtual time of
// testing/synctest and on a network in memory. They are the code of raft-node and tidelock gateway
// with its defaults, except for the length of a segment of the log. Data directories are real.
//
// A test drives a Cluster step by step. RunSeed runs a World, which is a cluster with the parts
// that a seed has drawn: setups, loads with their checkers, faults and commands. The parts are in
// the packages setups, loads, faults and advice, and TestSeeds has their catalog.
//
// Read next: host.go, part.go, seed.go, site.go, and cli/internal/lab/README.md.
package whole

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/cli/internal/process/front"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Options describe a cluster.
type Options struct {
	Nodes   int // their ids start at 1
	Seed    uint64
	Latency time.Duration        // network latency; see memnet.New
	Script  string               // the source of the machine; default kv
	Adjust  func(*server.Config) // if set, changes the configuration of each node that starts
	Log     slog.Handler         // the log of all processes; default none

	AdjustGateway func(*front.Config) // if set, changes the configuration of each gateway

	Discovery *Discovery // if set, the nodes of a World run with discovery

	SocketBytes int           // see memnet.Network.LimitBuffers; default no limit
	ApplyDelay  time.Duration // see Host.SlowApply; default none
	Transport   string        // of a new cluster; default TCP
}

// Cluster is a cluster in virtual time. One goroutine uses it; only Dial is for all.
type Cluster struct {
	*memnet.Network
	Dir string // for the files of the test
	// Authority is the one that clients trust; nil: the nodes have no TLS. It is set before the first
	// node starts.
	Authority *Authority
	// Site is nil unless the nodes run with discovery.
	Site *Site

	report func(error) // records a failure
	abort  func()      // ends the calling goroutine after a failure

	t       *testing.T
	options Options
	name    string
	script  string  // its file; empty: none
	swapped Plugins // see SetPlugins; zero: there was no swap
	hosts   map[core.NodeID]*Host
	volumes sync.Map // the newest Host.Volume by core.NodeID, for WasDiskLow
	clients *memnet.Process
	gateway *gateway // nil: none runs
	dying   sync.WaitGroup

	missesMachines bool // Restore keeps the list of the machines that are not restored
}

// ClientsIP is the host of all clients.
const ClientsIP = "127.0.2.1"

// GatewayAddr is where the gateway listens.
const GatewayAddr = "127.0.1.1:8001"

// GatewayIP returns the host of the gateway.
func GatewayIP() netip.Addr { return netip.MustParseAddrPort(GatewayAddr).Addr() }

// Patience is how long a cluster without faults has for a step.
const Patience = 30 * time.Second

// lingerTime is longer than all timers that outlive a connection.
const lingerTime = 3 * time.Minute

// Run starts the nodes of a new cluster, runs a test, and stops all that runs. The test fails if a
// goroutine is left.
func Run(t *testing.T, o Options, test func(*testing.T, *Cluster)) {
	dir := TempDir(t)
	// With several processors, the race detector of Go 1.26 can crash in a bubble that has many
	// timers: https://go.dev/issue/78156. One is also faster.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)))
		c := &Cluster{
			Network: memnet.New(o.Seed, o.Latency), Dir: dir, t: t, options: o, name: defaults.Cluster,
			hosts: map[core.NodeID]*Host{}, report: func(err error) { t.Helper(); t.Error(err) },
			abort: t.FailNow,
		}
		c.LimitBuffers(o.SocketBytes)
		c.clients = c.Network.Start(netip.MustParseAddr(ClientsIP))
		if o.Script != "" {
			c.script = dir + "/machine.lua"
			c.Check(os.WriteFile(c.script, []byte(o.Script), 0o600))
		}
		defer c.close()
		var ids []core.NodeID
		for i := range o.Nodes {
			ids = append(ids, core.NodeID(i+1))
		}
		for _, id := range ids {
			c.Host(id).Peers = ids
			c.Host(id).Start()
		}
		test(t, c)
	})
}

// TempDir returns a directory in memory if the system has one: virtual time stands still during a
// sync, so a disk would only make the test slow.
func TempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "tidelock-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func (c *Cluster) close() {
	c.Heal()
	c.clients.Kill()
	c.KillGateway()
	for _, h := range c.hosts {
		h.Kill()
	}
	c.dying.Wait()
	time.Sleep(lingerTime)
}

// Check ends the test or the seed after an error.
func (c *Cluster) Check(err error) {
	if err != nil {
		c.t.Helper()
		c.report(err)
		c.abort()
	}
}

// Name returns the name of the cluster, which each Restore changes.
func (c *Cluster) Name() string { return c.name }

// Serve runs an HTTP server on a host of its own, until stop is called.
func (c *Cluster) Serve(address string, h http.Handler) (stop func()) {
	process := c.Network.Start(netip.MustParseAddrPort(address).Addr())
	listener, err := process.Listen("tcp", address)
	c.Check(err)
	go func() { _ = http.Serve(listener, h) }() // ends with the process
	return process.Kill
}

// Pass lets time pass, and waits until all goroutines are blocked.
func (c *Cluster) Pass(d time.Duration) {
	if c.Site != nil {
		c.Site.pass(d)
		return
	}
	time.Sleep(d)
	synctest.Wait()
}

// Dial connects a client to an address.
func (c *Cluster) Dial(ctx context.Context, address string) (net.Conn, error) {
	return c.Secure(c.clients.Dial)(ctx, address)
}

func (c *Cluster) logger() *slog.Logger {
	if c.options.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(c.options.Log)
}

// gateway is the process of a gateway.
type gateway struct {
	process *memnet.Process
	stop    context.CancelFunc
	done    chan error
}

// StartGateway starts a gateway that is given some nodes. It listens once it has asked them.
func (c *Cluster) StartGateway(ids ...core.NodeID) {
	ctx, stop := context.WithCancel(context.Background())
	g := &gateway{c.Network.Start(GatewayIP()), stop, make(chan error)}
	config := front.Config{
		Listen: GatewayAddr, Open: g.process.Listen, Log: c.logger().With("node", "gateway"),
		Client:     client.Config{Dial: c.Secure(g.process.Dial), Seed: c.options.Seed + 1},
		NewMonitor: func() (*monitor.Monitor, error) { return monitor.New(monitor.Config{}) },
	}
	if c.options.AdjustGateway != nil {
		c.options.AdjustGateway(&config)
	}
	for _, id := range ids {
		config.Nodes = append(config.Nodes, connect.Endpoint{ID: id, Address: c.Host(id).API})
	}
	c.gateway = g
	go func() { g.done <- front.Run(ctx, config) }() // ended by StopGateway and KillGateway
	synctest.Wait()
}

// HasGateway reports whether a gateway runs.
func (c *Cluster) HasGateway() bool { return c.gateway != nil }

// StopGateway stops the gateway in order.
func (c *Cluster) StopGateway() {
	g := c.gateway
	c.gateway = nil
	g.stop()
	if err := <-g.done; err != nil {
		c.Check(fmt.Errorf("gateway: %w", err))
	}
	g.process.Kill()
}

// KillGateway ends the gateway at once, if it runs.
func (c *Cluster) KillGateway() {
	if g := c.gateway; g != nil {
		c.gateway = nil
		g.process.Kill()
		g.stop()
		c.dying.Go(func() { <-g.done }) // its errors are those of a process without a network
	}
}
