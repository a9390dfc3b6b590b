package whole

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard" // the plugins of raft-node
)

// SegmentBytes is the length of a segment of the log, which Kill copies.
const SegmentBytes = "64KiB"

// reserveBytes is the reserve of a disk. Kill also copies the part of it that is a file.
const reserveBytes = 64 << 10

// Host is the computer of a node.
type Host struct {
	*server.Node // nil while it is not running

	ID    core.NodeID
	IP    netip.Addr
	API   string        // for clients; derived neither from the id nor from Addr
	Peers []core.NodeID // the peers of a new cluster, or those to join; may include ID
	Join  bool

	Routes string  // its address for routes, if it serves any
	Disk   *Disk   // nil: the disk has no size
	Volume *Volume // the Disk as the newest process sees it

	// MemoryLimit is in bytes; zero: none. Only the states of its machines count towards it.
	MemoryLimit atomic.Int64

	Moves int            // counts the changes of its address for peers
	Taken netip.AddrPort // an address for peers that it has taken over from another host; or zero

	// Swapped are its plugins during a swap; zero: those of the cluster.
	Swapped Plugins
	// Listeners are its transports, if it has several; nil: it has only Listener.
	Listeners []Listener

	SiteHost

	cluster *Cluster
	clock   *clock
	process *memnet.Process
	disks   int // counts its data directories

	backupURL string // of its last node that had one
}

// Host returns the host of a node, which is new if the id is.
func (c *Cluster) Host(id core.NodeID) *Host {
	if c.hosts[id] == nil {
		ip := netip.AddrFrom4([4]byte{127, 0, 0, byte(id)}) // others would be reported as open
		c.hosts[id] = &Host{
			ID: id, IP: ip, API: c.apiAddr(ip), cluster: c,
			Routes: fmt.Sprint(ip, ":8200"),
			clock:  newClock(c.options.Seed<<8 + uint64(id)),
		}
		c.hosts[id].SlowApply(c.options.ApplyDelay)
		if c.Site != nil {
			c.Site.equip(c.hosts[id])
		}
	}
	return c.hosts[id]
}

// apiAddr returns the address for clients on the host of a node.
func (c *Cluster) apiAddr(ip netip.Addr) string {
	if c.Site != nil {
		return fmt.Sprint(ip, ":", siteAPIPort)
	}
	id := int(ip.As4()[3])
	return fmt.Sprint(ip, ":", 7000+7*id*id)
}

// PeerAddr returns the address of the node for its peers.
func (h *Host) PeerAddr() string {
	if h.names != nil {
		return fmt.Sprint(h.peerIP, ":", sitePeerPort+100*h.Moves)
	}
	if h.Taken.IsValid() {
		return h.Taken.String()
	}
	return fmt.Sprint(h.IP, ":", 9000+100*h.Moves+int(h.ID))
}

// Dir returns the data directory, which Kill and LoseDisk change.
func (h *Host) Dir() string {
	if h.names != nil {
		return filepath.Join(h.Path(), fmt.Sprint("node", h.ID))
	}
	return h.Path()
}

// Path returns the value of --data. With discovery, that is the parent of Dir.
func (h *Host) Path() string { return h.pathOf(h.disks) }

func (h *Host) pathOf(disk int) string {
	return filepath.Join(h.cluster.Dir, fmt.Sprintf("host%v-%d", h.IP, disk))
}

func (h *Host) peers() (peers []server.Peer) {
	for _, id := range h.Peers {
		if id != h.ID {
			peers = append(peers, server.Peer{ID: id, Addr: h.cluster.Host(id).PeerAddr()})
		}
	}
	return peers
}

// Start starts the node on the data that it had before, if any.
func (h *Host) Start() {
	h.cluster.t.Helper()
	h.cluster.Check(h.TryStart())
}

// TryStart is Start for a node that may refuse. One that waits for longer than Patience is ended.
func (h *Host) TryStart() error {
	c := h.cluster
	h.isStarting.Store(true)
	defer h.isStarting.Store(false)
	identity := monitor.Config{Node: h.ID}
	if h.names != nil {
		identity.Node = 0
	}
	m, err := monitor.New(identity)
	c.Check(err)
	h.process = c.Network.Start(h.IP)
	h.process.TakeOver(h.Taken.Addr())
	config := server.Config{
		ID: h.ID, Cluster: c.name, Dir: h.Path(), Peers: h.peers(), Join: h.Join, Zone: h.Zone,
		APIListen: h.API, ListenAPI: h.process.Listen, DialAPI: h.process.Dial,
		Seed: c.options.Seed<<8 + uint64(h.ID), Clock: h.clock, Monitor: m, Log: c.logger(),
		DiskReserve: reserveBytes, CheckFiles: checkPeriod,
	}
	h.setPlugins(&config)
	config.Development.Memory = func() (limit, used int64) { return h.MemoryLimit.Load(), 0 }
	if c.script != "" {
		config.Machine.Options = map[string]string{"script": c.script}
	}
	if c.options.Adjust != nil && !h.isNeighbor() {
		c.options.Adjust(&config)
	}
	if config.Backup != nil {
		h.backupURL = config.Backup.Bucket.String()
	}
	if h.Disk != nil {
		h.Volume = h.Disk.Mount(config.Dir, config.Seed)
		config.StoreFS = h.Volume
		c.volumes.Store(h.ID, h.Volume)
	}
	if h.names != nil {
		h.discover(&config)
	}
	ctx, giveUp := context.WithCancel(context.Background())
	defer time.AfterFunc(Patience, giveUp).Stop()
	if h.Node, err = server.Start(ctx, config); h.Node == nil {
		h.process.Kill()
		return fmt.Errorf("start node %d: %w", h.ID, cmp.Or(err, ctx.Err()))
	}
	return nil
}

// Reap returns the error of a node that has stopped by itself, which then does not run any more.
func (h *Host) Reap() error {
	if h.Node == nil || h.fuse.hasBlown() { // the next look kills that one
		return nil
	}
	select {
	case <-h.Done():
		err := cmp.Or(h.Close(), errors.New("it gives no reason"))
		h.process.Kill()
		h.Node = nil
		if isRemovedEarlier(err) {
			return h.TryStart()
		}
		return err
	default:
		return nil
	}
}

func unexpectedStop(id core.NodeID, err error) error {
	return fmt.Errorf("node %d stopped unexpectedly: %w", id, err)
}

// Stop stops the node in order.
func (h *Host) Stop() {
	h.cluster.t.Helper()
	err := h.Close()
	h.process.Kill()
	h.Node = nil
	if err != nil && !isRemovedEarlier(err) {
		h.cluster.report(fmt.Errorf("node %d: %w", h.ID, err))
	}
}

// Kill ends the node at once, if it runs. Its goroutines end later, without a network and on a
// directory that no longer counts: the host continues with a copy.
func (h *Host) Kill() {
	if h.Node == nil {
		return
	}
	synctest.Wait()
	if err := h.Reap(); err != nil {
		h.cluster.report(unexpectedStop(h.ID, err))
		return
	}
	n, dir := h.Node, h.Path()
	h.Node, h.disks = nil, h.disks+1
	err := h.keepVolume(dir)
	h.process.Kill()
	h.Resume()
	h.cluster.dying.Go(func() { // ends with the node
		_ = n.Close() // its errors are those of a process without a network
		_ = os.RemoveAll(dir)
	})
	h.cluster.Check(err)
}

// LoseDisk gives a node that does not run an empty data directory.
func (h *Host) LoseDisk() {
	h.disks, h.held = h.disks+1, nil
	if h.names != nil {
		h.cluster.Check(os.Mkdir(h.Path(), 0o700))
	}
}

// SetClock sets how far the time of day of the host is ahead.
func (h *Host) SetClock(ahead time.Duration) { h.clock.ahead.Store(int64(ahead)) }

// SlowApply sets the longest time that a batch of one of the node's machines takes.
func (h *Host) SlowApply(most time.Duration) { h.clock.applyDelay.Store(int64(most)) }

// Hang blocks the event loop of the node from its next tick on, until Resume.
func (h *Host) Hang() { h.clock.hang.Store(new(make(chan struct{}))) }

// Resume ends Hang.
func (h *Host) Resume() {
	if hang := h.clock.hang.Swap(nil); hang != nil {
		close(*hang)
	}
}

// Group returns the status of the group at a node that runs.
func (h *Host) Group() core.GroupStatus {
	g, _ := h.Status().Group(core.DefaultGroup)
	return g
}

// Restore gives the cluster a new name, and nodes that do not run the data of a backup, by tidelock
// restore with further flags. It returns the output for the first node.
func (c *Cluster) Restore(ids []core.NodeID, file string, flags ...string) (said string) {
	c.name += "+"
	othersJoin := c.Site != nil && c.Site.prepareRestore(ids)
	for _, id := range ids {
		h := c.Host(id)
		h.Peers, h.Join = ids, false
		h.LoseDisk()
		var peers []string
		for _, p := range h.peers() {
			peers = append(peers, fmt.Sprintf("%d=%s", p.ID, p.Addr))
		}
		place := []string{"--id", fmt.Sprint(id), "--data", h.Dir(), "--peers", strings.Join(peers, ",")}
		if othersJoin && id != ids[0] {
			continue
		} else if othersJoin {
			place = []string{"--discover", serviceName, "--data", h.Path()}
		}
		if c.Site == nil && h.backupURL != "" { // only a DNS name makes it the successor
			place = append(place, "--backup", h.backupURL, "--old-cluster-gone")
		}
		var out strings.Builder
		s := program.Streams{Out: &out, Err: &out}
		if program.Run(context.Background(), s, restore.New(s), slices.Concat([]string{
			"restore", file, "--cluster", c.name, "--listen", h.PeerAddr(),
			"--store.wal.segment", SegmentBytes,
		}, place, flags)) != exit.OK {
			c.Check(errors.New(out.String()))
		}
		if !c.missesMachines { // the operator does without the others, as cluster why advises
			h.forgoMachines()
		}
		if said == "" {
			said = out.String()
		}
	}
	return said
}

// checkPeriod is the time between two checks of a node's files. No run lasts for the default.
const checkPeriod = 10 * time.Second
