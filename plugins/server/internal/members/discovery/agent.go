package discovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Config describes a node that runs with discovery.
type Config struct {
	Network Network
	Names   []string // where to look for nodes, each as host:port
	Listen  string   // host:port of the discovery port
	Address string   // the same, as other nodes reach it

	Cluster string
	Store   string    // the name of the plugin
	Machine string    // the name of the plugin
	Addrs   Addresses // for its peers
	API     string    // its client address
	Zone    string

	BadScript    error         // why the node cannot found a cluster; nil: it can
	NeedsLogin   bool          // see core.NodeStatus
	IsLearner    bool          // the node is never promoted automatically
	ReplaceAfter time.Duration // see roster.Config
	RemoveAfter  time.Duration // see roster.Config

	// ID is the fixed id of the node, and Path is then its data directory. If it is zero, the node
	// has the id of a directory in Path, or gets one.
	ID   core.NodeID
	Path string
	FS   vfs.FS

	Log *slog.Logger
}

// Agent is the discovery of one node. Its methods may be called from several goroutines.
type Agent struct {
	config  Config
	process uint64
	client  *client
	port    *port

	founded   chan struct{}          // signalled by answerFound
	last      atomic.Pointer[survey] // never nil
	member    atomic.Pointer[member] // nil: the node does not run
	isForming atomic.Bool
	hasJoined atomic.Bool            // a leader has given it its id since this start
	refusal   atomic.Pointer[string] // see noteRivals; nil: no other history is in the way
	redirects redirects
	callers   callers

	mu        sync.Mutex
	lock      io.Closer // of the data path; nil: the path is the directory of a node
	holdings  holdings
	arrival   arrival
	isWaiting bool   // the node has no log, and no seat
	cause     string // why it waits
	reason    string
}

// Seat is what a node needs to start.
type Seat struct {
	ID    core.NodeID
	Dir   string
	Peers []Peer // those to join; empty if the node has a log, or is the founder
}

// Open locks and reads the data path, and opens the discovery port. Errors: *DirError,
// core.ErrCorrupt.
func Open(c Config) (*Agent, error) {
	a := &Agent{
		config: c, process: max(rand.Uint64(), 1), client: newClient(c.Network),
		founded: make(chan struct{}, 1), cause: core.WaitsForCluster, reason: "it is looking for nodes",
	}
	a.last.Store(new(survey))
	err := a.lockPath()
	if err == nil {
		a.arrival.listing = list(&a.config, "")
		a.holdings, err = readHoldings(&a.config)
	}
	if err == nil {
		a.hold(a.holdings.current)
		err = a.holdings.checkFixedID(&a.config)
	}
	if err == nil {
		a.leaveWorkingDirectory()
		a.port, err = openPort(a)
	}
	if err != nil {
		return nil, errors.Join(err, a.unlockPath())
	}
	return a, nil
}

// leaveWorkingDirectory makes the data path of a waiting node absolute. A relative path does not
// lead to a volume that is later mounted over the working directory.
func (a *Agent) leaveWorkingDirectory() {
	full := absolute(a.config.Path)
	if _, err := os.Stat(full); a.isWaiting && !errors.Is(err, fs.ErrPermission) {
		a.config.Path = full
	}
}

// lockPath locks the data path, unless it is the directory of a node, which that node locks. The
// caller holds mu, or is alone.
func (a *Agent) lockPath() error {
	c := &a.config
	if d, _ := readDirectory(c, c.Path); c.ID != 0 || d != nil && !d.Removed {
		return nil
	}
	if err := c.FS.MkdirAll(c.Path); err != nil {
		return fmt.Errorf("create data path: %w", err)
	}
	lock, err := nodedir.LockFile(c.FS, filepath.Join(c.Path, nodedir.PathLockName))
	if err == nil {
		a.lock = lock
	}
	if errors.Is(err, vfs.ErrLocked) {
		return &DirError{c.Path + " is in use by another node; give each node a data path of its own"}
	}
	return err
}

// unlockPath undoes lockPath. The caller holds mu, or is alone.
func (a *Agent) unlockPath() error {
	lock := a.lock
	if lock == nil {
		return nil
	}
	a.lock = nil
	return lock.Close()
}

// hold makes a directory the node's own; nil: it has none. The caller holds mu, or is alone.
func (a *Agent) hold(d *directory) {
	a.holdings.current, a.isWaiting = d, d == nil
	a.isForming.Store(d != nil && d.isForming(a.config.FS))
}

// Close closes the port, and releases the data path.
func (a *Agent) Close() error {
	err := a.port.close()
	a.client.close()
	a.mu.Lock()
	defer a.mu.Unlock()
	return errors.Join(err, a.unlockPath())
}

// IsForming reports whether the node belongs to a new cluster that has yet to commit three voters.
// It does not block.
func (a *Agent) IsForming() bool { return a.isForming.Load() }

// IsFounder reports whether the node begins a new cluster if its log is empty.
func (a *Agent) IsFounder() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	d := a.holdings.current
	return d != nil && d.Forming && !d.Lost && d.History == core.History{}
}

// Status describes the discovery of the node.
func (a *Agent) Status() *core.DiscoveryStatus {
	s := &core.DiscoveryStatus{
		Names: slices.Clone(a.config.Names), DiscoveredNode: a.describe().DiscoveredNode,
		Seen: a.last.Load().seen(a.process), Moved: a.redirects.moved(),
	}
	if m := a.member.Load(); m != nil {
		o := m.outlook.Load()
		s.Unreplaced, s.Successors = o.unreplaced, maps.Clone(o.successors)
		s.SpreadOver = slices.Clone(o.spreadOver)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.State == core.DiscoveryWaiting {
		s.Cause, s.Reason = a.cause, a.reason
	}
	for _, d := range a.holdings.former {
		s.Former = append(s.Former, absolute(d.path))
	}
	return s
}

func (a *Agent) answerDescribe(
	_ context.Context, _ string, q describeRequest,
) (*description, error) {
	a.mu.Lock()
	isRestoring := a.isRestoring() // first, because a restore brings its data before it ends
	a.look()                       // Init relies on this answer
	a.mu.Unlock()
	own := a.describe()
	own.IsRestoring = isRestoring
	own.HasRestore = nodedir.HasRestore(a.config.FS, DirOf(a.config.Path, 1))
	isOwn := q.History != 0 && q.History == own.History
	isLeftBehind := own.Lineage().DescendsFrom(q.History) ||
		own.Lineage().DescendsFrom(q.After) && q.History != 0
	if (isOwn || isLeftBehind) && a.callers.add(q.Address) {
		if m := a.member.Load(); m != nil {
			m.surveySoon()
		}
	}
	return own, nil
}

// describe returns the description of the node. It does not wait for the node.
func (a *Agent) describe() *description {
	c := &a.config
	d := &description{Process: a.process, Names: c.Names, DiscoveredNode: core.DiscoveredNode{
		Address: c.Address, State: core.DiscoveryMember, Cluster: c.Cluster, Node: c.ID,
		Addr: c.Addrs.Advertised, API: c.API, Dir: absolute(c.Path), Zone: c.Zone, Learner: c.IsLearner,
	}, Addresses: c.Addrs, NeedsLogin: c.NeedsLogin}
	if a.IsForming() {
		d.State = core.DiscoveryForming
	}
	a.mu.Lock()
	if own := a.holdings.current; own != nil {
		d.Node, d.History, d.Disk, d.Dir = own.Node, own.History.ID, own.Disk, absolute(own.path)
		d.After, d.Earlier, d.IsRestored = own.After, own.Earlier, own.RestoredLevel != 0
	}
	d.HasData = a.holdings.hasData()
	if a.isWaiting {
		d.State, d.Seen = core.DiscoveryWaiting, a.last.Load().seen(a.process)
		d.IsChanging, d.Unlisted = a.arrival.isPending, a.last.Load().unlisted
		d.HasData = d.HasData || d.IsChanging && a.arrival.listing.hasData
	}
	a.mu.Unlock()
	if m := a.member.Load(); m != nil {
		m.describe(d)
		d.Moved = a.redirects.moved()
	}
	return d
}

// survey asks the addresses of the names and of the members, and keeps the result.
func (a *Agent) survey(ctx context.Context) *survey {
	own := a.describe()
	_, port, _ := net.SplitHostPort(a.config.Address)
	from := search{names: a.config.Names, members: own.Members, port: port, cluster: own.Cluster}
	if !own.isWaiting() {
		from.own = describeRequest{own.History, own.After, own.Address}
		from.callers = a.callers.recent()
	}
	s := a.client.survey(ctx, from)
	if own.isWaiting() && own.History == 0 {
		s.unlisted = a.whyUnlisted(ctx, s)
	}
	if ctx.Err() == nil {
		a.last.Store(s)
		a.noteRivals(s)
	}
	return s
}

// Missing returns the members that the last survey has asked in vain. The list must not be
// modified.
func (a *Agent) Missing() []core.NodeID { return a.last.Load().missing }

// absolute returns the absolute path, if possible.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}
