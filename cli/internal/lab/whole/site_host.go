package whole

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/memnet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// The ports of all hosts of a Site.
const sitePeerPort, siteAPIPort = 9001, 8101

// SiteHost has the fields that a Host has only in a Site.
type SiteHost struct {
	Zone      string // empty: that of the first start, if a part sets one
	IsLearner bool
	IsCopy    bool // its volume is a copy, so its node may end by itself

	fixedID core.NodeID // its --id beside --discover; zero: none

	names  *Names // nil: the host is in no Site
	peerIP netip.Addr
	fuse   *fuse // of the newest process; nil: it has none

	isStarting atomic.Bool                 // a goroutine is in TryStart
	began      time.Time                   // of the newest process
	status     core.NodeStatus             // at the last look
	held       map[string]nodedir.Identity // the directories of its volume; see checkVolumes
}

// equip gives a new host its addresses.
func (s *Site) equip(h *Host) {
	h.names, h.IP = s.Names, s.NewAddress()
	h.API, h.Routes, h.peerIP = s.apiAddr(h.IP), fmt.Sprint(h.IP, ":8200"), h.IP
	if int(h.ID) <= len(s.Zones) {
		h.Zone = s.Zones[h.ID-1]
	}
	if s.HasPeerNetwork {
		h.Move(s.NewAddress())
	}
	if s.HasTLS {
		s.Authority.Install(h)
		s.Authority.Issue(h, Year)
	}
}

func (h *Host) name() string { return fmt.Sprintf("host %v (node %d)", h.IP, h.status.Node) }

// PeerIP returns the address that DNS has for a host of a Site.
func (h *Host) PeerIP() netip.Addr { return h.peerIP }

// Move gives a host that is down another address for its peers. Clients reach it as before.
func (h *Host) Move(to netip.Addr) {
	h.peerIP = to
	h.cluster.Alias(to, h.IP)
}

// Seen returns the status of the node of a Site at the last look.
func (h *Host) Seen() core.NodeStatus { return h.status }

// isWaiting reports whether the node runs, and waits for an id or starts with a new one.
func (h *Host) isWaiting() bool {
	return h.names != nil && h.Node != nil && h.clock.hang.Load() == nil && len(h.Status().Groups) == 0
}

// discover takes the id and the peers out of the configuration of a new process.
func (h *Host) discover(c *server.Config) {
	if a := h.cluster.Authority; a != nil {
		a.Configure(c)
	}
	h.Zone, h.began = cmp.Or(h.Zone, c.Zone), time.Now()
	c.ID, c.Peers, c.Join, c.Dir, c.Zone = 0, nil, false, h.Path(), h.Zone
	if h.fixedID != 0 {
		c.ID, c.Dir = h.fixedID, filepath.Join(h.Path(), fmt.Sprint("node", h.fixedID))
	}
	h.process.TakeOver(h.peerIP)
	h.discoverBy(h.process, c)
	if !h.cluster.Site.HasFuses {
		return
	}
	h.fuse = &fuse{process: h.process, from: h.Path(), to: h.pathOf(h.disks + 1)}
	fsys := vfs.NewFaulty(vfs.OS(), h.fuse.operate)
	if h.Disk != nil {
		h.Volume.FS = fsys
	} else {
		c.StoreFS = wholeDisk{fsys}
	}
}

// discoverBy lets a process of the host use the DNS of its cluster.
func (h *Host) discoverBy(p *memnet.Process, c *server.Config) {
	id, names := h.ID, h.names
	c.Cluster = cmp.Or(names.cluster, c.Cluster)
	c.Discovery = server.Discovery{
		Names:   []string{cmp.Or(names.name, serviceName)},
		Learner: h.IsLearner, ReplaceAfter: h.cluster.Site.ReplaceAfter,
		Open: p.Listen, Dial: names.dialer(p, h.cluster.Authority != nil),
		Resolve: func(ctx context.Context, _ string) ([]string, error) { return names.lookUp(ctx, id) },
	}
}

// isNeighbor reports whether the host is one of Site.Neighbor.
func (h *Host) isNeighbor() bool { return h.names != nil && h.names.cluster != "" }

// isRemovedEarlier reports whether a node has ended because it has learnt of its removal only
// after its start. A service manager starts it again.
func isRemovedEarlier(err error) bool { return errors.Is(err, server.ErrRemoved) }

// Unmount gives a host that is down an empty volume. The result puts the old one back; it is called
// at most once, while the host is down.
func (h *Host) Unmount() (putBack func()) {
	path, held := h.Path(), h.held
	h.LoseDisk()
	return func() {
		h.disks++
		h.held = held
		h.cluster.Check(os.Rename(path, h.Path()))
	}
}

// identities returns the identities of the directories in the volume, by name.
func (h *Host) identities() map[string]nodedir.Identity {
	found := map[string]nodedir.Identity{}
	entries, _ := os.ReadDir(h.Path()) // it may not exist yet
	for _, e := range entries {
		if is, err := nodedir.ReadIdentity(vfs.OS(), filepath.Join(h.Path(), e.Name())); err == nil {
			found[e.Name()] = is
		}
	}
	return found
}

// wholeDisk is a file system whose method Space makes a node use it for all files.
type wholeDisk struct{ vfs.FS }

// Space is vfs.Space.
func (wholeDisk) Space(dir string) (free, size uint64) { return vfs.Space(dir) }

// KillAt kills the node at a change of its disk, counted from now. It needs Discovery.HasFuses.
func (h *Host) KillAt(change int) { h.fuse.left.Store(int64(change)) }

// fuse cuts a process off at a change of its disk. The next look completes the kill.
type fuse struct {
	process  *memnet.Process
	from, to string // the volume, and where Kill continues

	left    atomic.Int64 // changes until it blows; zero: it does not
	err     error        // of the copy; valid once isBlown is set
	isBlown atomic.Bool
}

func (f *fuse) hasBlown() bool { return f != nil && f.isBlown.Load() }
func (f *fuse) isLit() bool    { return f != nil && f.left.Load() > 0 || f.hasBlown() }

// operate is called before each operation of the disk.
func (f *fuse) operate(op vfs.Op) error {
	if !op.Kind.Changes() || f.left.Load() <= 0 || f.left.Add(-1) != 0 {
		return nil
	}
	f.process.Kill()
	const attempts = 3 // an operation that has begun may remove a file
	for range attempts {
		if f.err = errors.Join(os.RemoveAll(f.to), os.CopyFS(f.to, os.DirFS(f.from))); f.err == nil {
			break
		}
	}
	f.isBlown.Store(true)
	return nil
}

// keepVolume copies the volume of a process that is killed, unless its fuse has done so.
func (h *Host) keepVolume(from string) error {
	if f := h.fuse; f != nil {
		f.left.Store(0)
		if f.hasBlown() {
			return f.err
		}
	}
	return os.CopyFS(h.Path(), os.DirFS(from))
}
