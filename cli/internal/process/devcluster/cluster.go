// Package devcluster runs the three nodes of tidelock dev in this process, and injects faults. They
// are real nodes with a log in a temporary directory and ports for clients. By default the
// network between them is in memory.
package devcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/build"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/transport/memory" // MemoryTransport
)

// Size is the number of nodes. Their ids begin with 1.
const Size = 3

// MemoryTransport is the transport that needs no ports.
const MemoryTransport = "memory"

// peerPorts is where the search for ports of other transports begins.
const peerPorts = defaults.BasePort + 200

// Config configures a Cluster.
type Config struct {
	Script string // a file name; default: the key-value machine
	Bind   string // host to listen on
	Port   int    // node 1's port; the others follow; default: the usual or a free one

	Insecure bool // see server.Config

	Language uint32   // the script's language version; default: the newest
	Services []string // services that the script may call; see Cluster.Respond

	Webhooks map[string]server.Webhook // those whose requests the ports for routes accept

	// The plugins, with names and options.
	Transport, Store, Machine server.Plugin
}

// Cluster is a running cluster. Only Now and Do may be called concurrently with other methods.
type Cluster struct {
	config   Config
	dir      string
	log      *os.File
	peers    int // the peer port of node 1
	routes   int // its port for routes
	clock    *clock
	members  map[core.NodeID]*member
	output   output
	services *services
	final    map[string][]int // see UseFinal
}

type member struct {
	node    *server.Node                // nil: killed
	running atomic.Pointer[server.Node] // node, for other goroutines
	disk    disk
	side    atomic.Int64 // its side of a partition
	isDying atomic.Bool  // it is cut off from all other nodes
}

// Start starts the nodes. They have yet to elect a leader.
func Start(config Config) (_ *Cluster, err error) {
	if config.Port == 0 {
		if config.Port, err = freePorts(config.Bind, defaults.APIPort); err != nil {
			return nil, err
		}
	}
	peers := 1
	if config.Transport.Name != MemoryTransport {
		if peers, err = freePorts(args.Loopback(config.Bind), peerPorts); err != nil {
			return nil, err
		}
	}
	routes, err := freePorts(args.Loopback(config.Bind), routesBase(config.Port))
	if err != nil {
		return nil, err
	}
	services, err := startServices()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "tidelock-dev-")
	if err != nil {
		services.close()
		return nil, fmt.Errorf("make data directory: %w", err)
	}
	c := &Cluster{config: config, dir: dir, peers: peers, routes: routes, services: services,
		clock: &clock{Clock: node.NewClock()}, members: map[core.NodeID]*member{}}
	for id := core.NodeID(1); id <= Size; id++ {
		c.members[id] = &member{disk: disk{FS: vfs.OS()}}
	}
	if config.Transport.Name == MemoryTransport {
		c.config.Transport = with(config.Transport, "network", dir)
	}
	c.log, err = os.Create(c.LogFile())
	for id := core.NodeID(1); id <= Size && err == nil; id++ {
		err = c.Restart(id)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	c.config.Script = "" // the file may be broken at a restart; the log has the script
	return c, nil
}

// routesBase returns where the search for ports for routes begins, given node 1's port for clients.
func routesBase(port int) int {
	if base := port + 100 - 1; base+10*maxPortTries < 1<<16 {
		return base
	}
	return defaults.APIPort + 100
}

// RoutesAddress returns the address on which a node serves routes.
func (c *Cluster) RoutesAddress(id core.NodeID) string {
	return net.JoinHostPort(args.Loopback(c.config.Bind), strconv.Itoa(c.routes+int(id)-1))
}

// with returns a plugin with one more option, unless its value is empty.
func with(p server.Plugin, option, value string) server.Plugin {
	if value != "" {
		options := map[string]string{option: value}
		maps.Copy(options, p.Options)
		p.Options = options
	}
	return p
}

// maxPortTries bounds the search for free ports.
const maxPortTries = 80

// freePorts returns the first of Size free ports: base+1, or else base+11 and so on.
func freePorts(host string, base int) (first int, err error) {
	for try := range maxPortTries {
		first, err = base+10*try+1, nil
		for port := first; port < first+Size && err == nil; port++ {
			var l net.Listener
			if l, err = net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port))); err == nil {
				err = l.Close()
			}
		}
		if err == nil {
			return first, nil
		}
	}
	return 0, fmt.Errorf("find free ports: %w", err)
}

// Close stops the nodes and removes their data.
func (c *Cluster) Close() error {
	var stopping sync.WaitGroup
	for _, m := range c.members {
		m.disk.delay.Store(0)
		if m.node != nil {
			stopping.Go(func() { _ = m.node.Close() }) // ends with the node, whose data do not matter
		}
	}
	stopping.Wait()
	c.services.close()
	return errors.Join(c.log.Close(), os.RemoveAll(c.dir))
}

// LogFile returns the path of the file that the nodes log to.
func (c *Cluster) LogFile() string { return filepath.Join(c.dir, "nodes.log") }

// Address returns where clients on this host find a node.
func (c *Cluster) Address(id core.NodeID) string {
	host := c.config.Bind
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = defaults.Bind
	}
	return net.JoinHostPort(host, c.port(id))
}

func (c *Cluster) port(id core.NodeID) string { return strconv.Itoa(c.config.Port + int(id) - 1) }

// peerAddress returns the address of a node for its peers.
func (c *Cluster) peerAddress(id core.NodeID) string {
	return net.JoinHostPort(args.Loopback(c.config.Bind), strconv.Itoa(c.peers+int(id)-1))
}

// Kill cuts a node off and stops it. The others get no notice, as after a crash.
func (c *Cluster) Kill(id core.NodeID) error {
	m := c.members[id]
	if m.node == nil {
		return fmt.Errorf("node %d is not running", id)
	}
	m.isDying.Store(true)
	defer m.isDying.Store(false)
	m.running.Store(nil)
	err := m.node.Close()
	m.node = nil
	return err
}

// Restart starts a node from its data, after it has killed it if it runs.
func (c *Cluster) Restart(id core.NodeID) (err error) {
	m := c.members[id]
	if m.node != nil {
		if err := c.Kill(id); err != nil {
			return err
		}
	}
	config := server.Config{
		ID: id, AutoInit: true, Cluster: "dev", Dir: filepath.Join(c.dir, fmt.Sprint("node", id)),
		Listen: c.peerAddress(id), APIListen: net.JoinHostPort(c.config.Bind, c.port(id)),
		Transports: []server.Plugin{c.config.Transport}, Store: c.config.Store,
		Machine:  with(c.config.Machine, "script", c.config.Script),
		IsCutOff: func(peer core.NodeID) bool { return !m.hears(c.members[peer]) },
		Log:      slog.New(slog.NewTextHandler(c.log, nil)), Version: build.Version(),
		Clock: c.clock, StoreFS: &m.disk, AllowSameVersion: true, Insecure: c.config.Insecure,
		Services: c.services.configure(c.config.Services, c.final),
		Routes:   server.Routes{Listen: c.RoutesAddress(id)}, Webhooks: c.config.Webhooks,
		Development: server.Development{
			UnsignedRoutes: true,
			Language:       c.config.Language, Printer: &printer{output: &c.output}, UserOf: UserOf,
		},
	}
	for peer := core.NodeID(1); peer <= Size; peer++ {
		if peer != id {
			config.Peers = append(config.Peers,
				server.Peer{ID: peer, Addr: c.peerAddress(peer), API: c.Address(peer)})
		}
	}
	config.Monitor, err = monitor.New(monitor.Config{Node: id, Version: config.Version})
	if err != nil {
		return err
	}
	m.node, err = server.Start(context.Background(), config)
	m.running.Store(m.node)
	return err
}

// Partition lets only nodes of the same side reach each other. Those that are not listed form one
// more side, so no sides at all end a partition.
func (c *Cluster) Partition(sides [][]core.NodeID) {
	for id, m := range c.members {
		side := slices.IndexFunc(sides, func(s []core.NodeID) bool { return slices.Contains(s, id) })
		m.side.Store(int64(side + 1))
	}
}

// hears reports whether messages of another node arrive. That is nil if it was added later.
func (m *member) hears(from *member) bool {
	if from == nil {
		return !m.isDying.Load()
	}
	return m.side.Load() == from.side.Load() && !m.isDying.Load() && !from.isDying.Load()
}

// SlowDisk delays each sync of the log of a node. It fails if the store does not use Env.FS.
func (c *Cluster) SlowDisk(id core.NodeID, d time.Duration) error {
	disk := &c.members[id].disk
	if d > 0 && !disk.isUsed.Load() {
		return exit.Usagef("a slow disk cannot be simulated with store %s, which bypasses Env.FS",
			c.config.Store.Name)
	}
	disk.delay.Store(int64(d))
	return nil
}

// Advance sets the clocks of all nodes forward.
func (c *Cluster) Advance(d time.Duration) { c.clock.advance(d) }

// Now returns the time of day of the nodes.
func (c *Cluster) Now() time.Time { return time.Unix(0, c.clock.Wall()) }

// IsReady reports whether a node leads and all votes count. All nodes must be running.
func (c *Cluster) IsReady() bool {
	hasLeader := false
	for _, m := range c.members {
		for _, g := range m.node.Status().Groups {
			if g.AppliedIndex == 0 ||
				slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool { return m.Place != "" }) {
				return false
			}
			hasLeader = hasLeader || g.Role == "leader"
		}
	}
	return hasLeader
}
