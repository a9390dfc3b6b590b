package discovered

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// volume is a data path. A kill moves it, so that the dying process writes elsewhere.
type volume struct {
	path string
	held map[string]nodedir.Identity // the directories that it has had, by name; see checkVolumes
}

// host is a computer that runs the command of all nodes.
type host struct {
	s         *site
	name      string
	ip        netip.Addr
	zone      string
	isLearner bool
	isCopy    bool // its volume is a copy, so its node may end by itself

	volume  *volume
	process *process        // nil while it is down
	status  core.NodeStatus // at the last look, while it runs
}

// process is one run of a node.
type process struct {
	*server.Node
	network *memnet.Process
	began   time.Time
	from    string // the path that it uses
	to      string // the path of the volume after a kill

	fuse   atomic.Int64 // it is killed at this change of the disk, counted from now; zero: never
	cut    sync.Once
	cutErr error
	isCut  atomic.Bool
}

// disk is the file system of a process. Its method Space makes the node use it for all files.
type disk struct{ vfs.FS }

// Space returns the free bytes and the size of a disk that is never full.
func (disk) Space(string) (free, size uint64) { return 8 << 30, 16 << 30 }

// processRegistry has the processes of nodes that run, by their data paths.
var processRegistry sync.Map

// linkOptions are the options of the transport discovered, which is tcp on a memnet.Network.
type linkOptions struct {
	Path string `help:"data path of the node"`
}

func init() { plugins.RegisterTransport("discovered", openTransport) }

func openTransport(e plugins.Env, o linkOptions) (core.Transport, error) {
	found, _ := processRegistry.Load(o.Path)
	network := found.(*memnet.Process)
	listener, err := network.Listen("tcp", string(e.Listen))
	if err != nil {
		return nil, err
	}
	return tcp.Open(tcp.Config{
		Node: e.Node, Cluster: e.Cluster, Seed: e.Seed, Logger: e.Log, Verifier: e.Verifier,
		APIAddr: e.Clients.APIAddr, Listener: listener, Dial: network.Dial,
	}, e.Inbox)
}

// String returns the name, the address and the id.
func (h *host) String() string { return fmt.Sprintf("%s (%v, node %d)", h.name, h.ip, h.id()) }

func (h *host) isUp() bool          { return h.process != nil }
func (h *host) isDown() bool        { return h.process == nil }
func (h *host) id() core.NodeID     { return h.status.Node }
func (h *host) api() string         { return fmt.Sprint(h.ip, ":8101") }
func (h *host) peerAddr() core.Addr { return core.Addr(fmt.Sprint(h.ip, ":9001")) }

// state returns the state of its discovery, or nothing while it is down.
func (h *host) state() string {
	if h.isDown() || h.status.Discovery == nil {
		return ""
	}
	return h.status.Discovery.State
}

// config returns the configuration of a process. Its times are the defaults.
func (h *host) config(network *memnet.Process) server.Config {
	s, path := h.s, h.volume.path
	return server.Config{
		Cluster: s.cluster, Dir: path, Bind: h.ip.String(), Zone: h.zone,
		Discovery: server.Discovery{
			Names: []string{serviceName}, Learner: h.isLearner,
			Open: network.Listen, Dial: s.names.dialer(network), Resolve: s.names.resolve,
		},
		ListenAPI: network.Listen, DialAPI: network.Dial,
		Transports: []server.Plugin{{Name: "discovered", Options: map[string]string{"path": path}}},
		Store:      server.Plugin{Options: map[string]string{"segment": whole.SegmentBytes}},
		Machine:    server.Plugin{Options: map[string]string{"script": s.script}},
		Seed:       s.rand.Uint64() | 1, Log: s.log.With("host", h.name),
		DiskReserve: 64 << 10, SnapshotEntries: s.snapshotEntries,
	}
}

// start starts a process, unless one runs.
func (h *host) start() {
	if h.isUp() {
		return
	}
	s := h.s
	p := &process{
		network: s.Network.Start(h.ip), began: time.Now(), from: h.volume.path, to: s.newPath(),
	}
	processRegistry.Store(p.from, p.network)
	c := h.config(p.network)
	c.StoreFS = disk{vfs.NewFaulty(vfs.OS(), p.operate)}
	var err error
	if p.Node, err = server.Start(context.Background(), c); err != nil {
		p.network.Kill()
		s.note("%v does not start: %v", h, err)
		s.require(h.isCopy, ruleRuns, "%v does not start: %v", h, err)
		return
	}
	h.process, h.status = p, p.Status()
	s.note("%v starts", h)
}

// operate is called before each operation of the disk.
func (p *process) operate(op vfs.Op) error {
	if op.Kind.Changes() && p.fuse.Load() > 0 && p.fuse.Add(-1) == 0 {
		p.cutOff()
	}
	return nil
}

// cutOff takes the network from a process, and copies its volume as it is now.
func (p *process) cutOff() {
	p.cut.Do(func() {
		p.network.Kill()
		const attempts = 3 // an operation that has begun may remove a file
		for range attempts {
			if p.cutErr = os.RemoveAll(p.to); p.cutErr == nil {
				p.cutErr = os.CopyFS(p.to, os.DirFS(p.from))
			}
			if p.cutErr == nil {
				break
			}
		}
		p.isCut.Store(true)
	})
}

// kill ends the process at once, if one runs. Its goroutines end later.
func (h *host) kill() {
	p, s := h.process, h.s
	if p == nil {
		return
	}
	synctest.Wait()
	p.cutOff()
	h.process, h.volume.path = nil, p.to
	s.dying.Go(func() { // ends with the node
		_ = p.Close() // its errors are those of a process without a network
		processRegistry.Delete(p.from)
		_ = os.RemoveAll(p.from)
	})
	s.note("%v is killed", h)
	s.Check(p.cutErr)
}

// stop kills the process, or stops it in order.
func (h *host) stop() {
	p, s := h.process, h.s
	if p == nil || p.fuse.Load() > 0 || p.isCut.Load() || s.chance(0.6) {
		h.kill()
		return
	}
	err := p.Close()
	p.network.Kill()
	processRegistry.Delete(p.from)
	h.process = nil
	s.note("%v stops", h)
	s.require(err == nil || h.isCopy, ruleRuns, "%v stops with %v", h, err)
}

// look reads the status of a process, or notices its end.
func (h *host) look() {
	p := h.process
	if p == nil {
		return
	}
	if p.isCut.Load() {
		h.s.count("kill at a change of the disk")
		h.kill()
		return
	}
	select {
	case <-p.Done():
		err := p.Close()
		h.kill()
		if errors.Is(err, server.ErrRemoved) && !h.isCopy { // as a service manager does
			h.s.count("removed node restarted twice")
			h.start()
			return
		}
		h.s.require(h.isCopy, ruleRuns, "%v has ended by itself: %v", h, err)
	default:
		h.status = p.Status()
	}
}

// identities returns the identities of the directories in a volume, by name.
func (v *volume) identities() map[string]nodedir.Identity {
	found := map[string]nodedir.Identity{}
	entries, _ := os.ReadDir(v.path) // it may not exist yet
	for _, e := range entries {
		if is, err := nodedir.ReadIdentity(vfs.OS(), filepath.Join(v.path, e.Name())); err == nil {
			found[e.Name()] = is
		}
	}
	return found
}
