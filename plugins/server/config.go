package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/problems"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/discovery"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/scrub"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Plugin is a registered plugin by name, and its options; see package plugins.
type Plugin struct {
	Name    string
	Options map[string]string
}

// Peer is another node of the cluster.
type Peer struct {
	ID   core.NodeID
	Addr string // its peer address; default: the default host and port for its id
	API  string // its client address; default: its host, and 8100 plus the id
}

// Config describes a node. It needs ID or Discovery. The zero value of any other field is its
// default.
type Config struct {
	ID      core.NodeID // a positive number that no other node of the cluster has ever had
	Peers   []Peer      // the other nodes of a new cluster, or those to join; default none
	Join    bool        // join the running cluster of Peers, unless the node is already in one
	Cluster string      // cluster name; messages of other clusters are refused; default tidelock
	Dir     string      // data directory; default data/node<ID>
	Zone    string      // failure domain; replicas are spread across zones; default none

	Discovery Discovery // finds ID, Peers and Join; default none

	// AutoInit lets a node with ID form a new cluster with its Peers whenever their data directories
	// are empty, as they also are while the volumes are not mounted. By default, a node whose peer or
	// client port other hosts reach waits for Init instead, or for a leader.
	AutoInit bool

	Bind      string // host to listen on; default 127.0.0.1
	BasePort  int    // the port for peers is BasePort plus ID; default 9000
	Listen    string // host:port for peers, one per transport; default Bind, BasePort
	Advertise string // address that peers connect to; default the first of Listen
	APIListen string // host:port for clients; default Bind, and 8100 plus ID

	APIConnections int // connection limit; default 16384, or 3/4 of the open file limit

	// PeerTLS is TLS between nodes; default none. It sets the options tls.cert, tls.key, tls.ca and
	// tls.mode of all Transports that do not set them; a transport without them is an error. A node
	// that had TLS at its last start needs the mode secure.Off to start without.
	PeerTLS secure.Peers

	APITLS secure.API       // TLS for clients; default none, whatever PeerTLS is
	Reload <-chan os.Signal // each signal makes the node reload and log its certificates

	// Insecure lets other hosts use the ports without TLS and without a login. By default, a node
	// does not start if other hosts reach a port, other than that of Routes, which does not require
	// TLS. If they reach the port for clients, it serves nobody there until access control is on or
	// APITLS requires client certificates. The program that runs the node is always served.
	Insecure bool

	Backup *archive.Schedule // automatic backups; default none

	Services map[string]Service // what the script may call, by name; default none
	Issuers  map[string]Issuer  // for end users, by the user whose roles they get; default none

	Routes   Routes             // the port for the routes of scripts; default closed
	Webhooks map[string]Webhook // the senders of signed requests, by name; default none

	Transports []Plugin // default tcp; an address without TRANSPORT:// belongs to the first
	Store      Plugin   // default wal; if it is named, the start converts the log of another store
	Machine    Plugin   // default lua
	APIs       []Plugin // client APIs; default all that are built in

	// OptionsOf returns the options of the former store, whose log is converted to Store; default: it
	// has its defaults.
	OptionsOf func(store string) map[string]string

	Seed            uint64        // seeds all random choices; default random
	Tick            time.Duration // the unit of the next two; default 10ms
	Heartbeat       time.Duration // between heartbeats; default Election/5, at most 100ms
	Election        time.Duration // minimum time without a heartbeat before an election; default 500ms
	Priority        int           // 0 for the preferred leader; others wait longer for an election
	ClockDrift      int           // maximum drift of all clocks in ppm; default: no lease reads
	SnapshotEntries int           // entries between snapshots; default 1000000
	SnapshotBytes   int64         // bytes of entries between snapshots; default 64 MiB
	DiskReserve     int64         // free bytes kept from machines; default min(disk/8, 512 MiB)
	CheckFiles      time.Duration // between two checks of the files for damage; default 24h
	TraceRPC        bool          // log every message between nodes, at level debug

	// Retain is how far back the machines can be replayed, from older snapshots and entries; default
	// one hour, but none beside a core.SnapshotStore; negative: none are retained. RetainBytes limits
	// these files; default a quarter of the disk, at most 4 GiB.
	Retain      time.Duration
	RetainBytes int64

	Log     *slog.Logger // default none
	Version string       // reported in the status; default that of the main module, from go build
	Clock   core.Clock   // default the system's
	Monitor Monitor      // records metrics and traces; default none

	// OnLeader is called in its own goroutine, once for each term in which this node leads a machine,
	// after the term's first entry is applied. ctx ends with that leadership, and when the node begins
	// to stop. A node's calls for one machine never overlap: the next waits, and is left out if its
	// term ends meanwhile. It is no lock, because two nodes can briefly both believe that they lead;
	// whatever receives the work should refuse a term below the highest that it has seen.
	//
	// The function may block and call the node, but may begin before Start has returned. A node that
	// stops waits up to 2 s for it, and then logs a warning. A panic is not recovered. Default none.
	OnLeader func(ctx context.Context, machine string, term core.Term)

	// StoreFS is the file system of a store that uses plugins.Env.FS, for injecting faults; default
	// the system's. One with a method Space, see vfs.SpaceOf, also holds the node's other files.
	StoreFS vfs.FS
	// IsCutOff reports whether to drop the messages that arrive from a peer, for injecting faults on
	// any transport. It is called from several goroutines; default none are dropped.
	IsCutOff func(peer core.NodeID) bool
	// AllowSameVersion is for development: see scripting.Machine.AllowSameVersion.
	AllowSameVersion bool
	// Development holds further development settings; default none.
	Development Development
	// ListenAPI opens the ports for clients and routes, for a program that has its own network;
	// default net.Listen.
	ListenAPI func(network, address string) (net.Listener, error)
	// DialAPI connects to another node's client port to fetch its status; default TCP, and TLS
	// according to APITLS.
	DialAPI func(ctx context.Context, address string) (net.Conn, error)

	listen        []core.Addr // where each of Transports listens; from Listen
	isDefaultBind bool        // Bind was empty
	needsLogin    bool        // see checkExposure; set while the node runs
	badScript     error       // see withFirstScript; likewise

	problems *problems.List   // of Log, while the node runs
	agent    *discovery.Agent // nil: the node runs without discovery
	giveUp   func(error)      // makes Run return before the node has stopped; see watchStop

	isDefaultStore bool // Store.Name was empty
	isTransient    bool // it runs with discovery, and with neither ID nor Discovery.Learner
}

// Limits of a Config.
const (
	maxAPIConnections = 1 << 20
	maxClockDrift     = 100_000 // in ppm: lease reads cannot rely on a clock beyond it
	maxClusterName    = 64      // in bytes
)

// Complete returns c with its defaults. It checks the fields, and the names and options of the
// plugins; see also CheckScript. It reads and writes no data directory. Errors: *ConfigError, and
// those of package plugins and of the machine.
func (c Config) Complete() (Config, error) {
	c, err := c.complete()
	if err == nil {
		err = checkPlugins(c)
	}
	return c, err
}

// complete is Complete without the plugins.
func (c Config) complete() (Config, error) {
	if c.ID == 0 && !c.discovers() {
		return c, invalid("ID", " is missing: set this node's id, 1 or higher")
	}
	c, err := c.withDiscoveryNames()
	if err != nil {
		return c, err
	}
	c.Cluster = cmp.Or(c.Cluster, defaults.Cluster)
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "(devel)" {
		c.Version = cmp.Or(c.Version, info.Main.Version)
	}
	if c.Bind == "" {
		c.Bind, c.isDefaultBind = defaults.Bind, true
	}
	c.BasePort = cmp.Or(c.BasePort, defaults.BasePort)
	c.Dir = cmp.Or(c.Dir, filepath.Join("data", fmt.Sprintf("node%d", c.ID)))
	if len(c.Transports) == 0 {
		c.Transports = []Plugin{{Name: defaults.Transport}}
	}
	if c.Store.Name == "" {
		c.Store.Name, c.isDefaultStore = defaults.Store, true
	}
	c.Machine.Name = cmp.Or(c.Machine.Name, defaults.Machine)
	c.Tick = cmp.Or(c.Tick, defaults.Tick)
	c.Election = cmp.Or(c.Election, defaults.Election)
	c.CheckFiles = cmp.Or(c.CheckFiles, defaults.CheckFiles)
	c.Seed = cmp.Or(c.Seed, rand.Uint64())
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if len(c.Cluster) > maxClusterName {
		return c, invalid("Cluster", " has %d bytes, at most %d", len(c.Cluster), maxClusterName)
	}
	if err := directory.CheckZone(c.Zone); err != nil {
		return c, invalid("Zone", ": %w", err)
	}
	if c.Backup != nil {
		if err := c.Backup.Validate(); err != nil {
			return c, invalid("Backup", ": %w", err)
		}
	}
	if c, err = c.withAddresses(); err != nil {
		return c, err
	}
	if err := c.checkRoutes(); err != nil {
		return c, mismatch("Routes", "routes: %w", err)
	}
	if c.discovers() {
		if c, err = c.withDiscoveryPort(); err != nil {
			return c, err
		}
	}
	if c, err = c.withHeartbeat(); err != nil {
		return c, err
	}
	if err = c.checkNumbers(); err == nil {
		c.APIConnections, err = connections(c.APIConnections, clients.MaxFiles())
	}
	return c, err
}

// withHeartbeat sets Heartbeat, if it is zero, to the whole ticks in a fifth of Election.
func (c Config) withHeartbeat() (Config, error) {
	switch {
	case c.Tick < time.Millisecond:
		return c, invalid("Tick", " is %v, want at least 1ms", c.Tick)
	case c.Heartbeat != 0:
	case c.Election < 2*c.Tick:
		return c, invalid("Election", " is %v, want at least two %s, %v", c.Election, Field("Tick"),
			2*c.Tick)
	default:
		const heartbeats = defaults.Election / defaults.Heartbeat
		c.Heartbeat = max(min(c.Election/heartbeats, defaults.Heartbeat).Truncate(c.Tick), c.Tick)
	}
	return c, nil
}

func (c Config) checkNumbers() error {
	switch {
	case c.Heartbeat < c.Tick:
		return invalid("Heartbeat", " is %v, want at least one %s, %v", c.Heartbeat, Field("Tick"),
			c.Tick)
	case c.Election < 2*c.Heartbeat:
		return invalid("Election", " is %v, want at least two %s, %v", c.Election, Field("Heartbeat"),
			2*c.Heartbeat)
	case c.SnapshotEntries < 0:
		return invalid("SnapshotEntries", " is %d, must not be negative", c.SnapshotEntries)
	case c.SnapshotBytes < 0:
		return invalid("SnapshotBytes", " is %d, must not be negative", c.SnapshotBytes)
	case c.RetainBytes < 0:
		return invalid("RetainBytes", " is %d, must not be negative", c.RetainBytes)
	case c.DiskReserve != 0 && c.DiskReserve < minDiskReserve:
		return invalid("DiskReserve", " is %d, want at least %d bytes", c.DiskReserve, minDiskReserve)
	case c.CheckFiles < scrub.MinPeriod:
		return invalid("CheckFiles", " is %v, want at least %v", c.CheckFiles, scrub.MinPeriod)
	case c.ClockDrift < 0 || c.ClockDrift > maxClockDrift:
		return invalid("ClockDrift", " is %d, want 0 to %d millionths", c.ClockDrift, maxClockDrift)
	case c.Priority < 0 || c.Priority > raft.MaxPriority:
		return invalid("Priority", " is %d, want 0 to %d", c.Priority, raft.MaxPriority)
	}
	return nil
}

// connections returns the maximum number of clients. A quarter of the files that the process may
// open is reserved for the log.
func connections(wanted, files int) (int, error) {
	room := files - files/4
	switch {
	case wanted < 0 || wanted > maxAPIConnections:
		return 0, invalid("APIConnections", " is %d, want 1 to %d", wanted, maxAPIConnections)
	case wanted == 0:
		return clients.DefaultMaxConns(files), nil
	case wanted > room:
		return 0, invalid("APIConnections", " is %d, want at most %d: this process may open %d files "+
			"(ulimit -n), and a quarter of them is reserved for the log", wanted, room, files)
	}
	return wanted, nil
}

// Members returns the members of a new cluster: this node and its peers, all voters. A node that
// joins a cluster is not a voter until the log makes it one. The configuration must be complete.
func (c Config) Members() core.Membership {
	members := []core.Member{{ID: c.ID, Role: core.Voter, Addr: core.Addr(c.Advertise)}}
	if c.Join {
		members[0].Role = core.Learner
	}
	for _, p := range c.Peers {
		members = append(members, core.Member{ID: p.ID, Role: core.Voter, Addr: core.Addr(p.Addr)})
	}
	slices.SortFunc(members, func(a, b core.Member) int { return cmp.Compare(a.ID, b.ID) })
	return core.Membership{Members: members}
}

// storeDir and snapshotDir are the directories of the files of the store and of the snapshots.
func (c Config) storeDir() string    { return filepath.Join(c.Dir, c.Store.Name) }
func (c Config) snapshotDir() string { return nodedir.Snapshots(c.Dir) }
