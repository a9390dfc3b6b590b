package whole

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// WithDiscovery is the setup whose nodes run with discovery.
const WithDiscovery = "discovery"

// Discovery describes a cluster whose nodes run with discovery.
type Discovery struct {
	// Form forms the cluster of the hosts, which wait.
	Form func(*Site)
	// Zones are those of the first hosts.
	Zones []string
	// ReplaceAfter is server.Discovery.ReplaceAfter; zero: the defaults.
	ReplaceAfter time.Duration
	// HasFuses allows Host.KillAt. The stores then do not notice that a file in use is removed.
	HasFuses bool
	// HasTLS gives all hosts the shared certificate, for peers and clients.
	HasTLS bool
	// HasPeerNetwork gives each host a second address, for its peers. It allows Host.Move.
	HasPeerNetwork bool
}

// Site is the hosts of a World with discovery. They have equal ports, one name gives their
// addresses, and no configuration has an id. Host.ID is only the id that a host is expected to get.
// Whoever lets several hosts join at once calls Adopt, which corrects it.
//
// Pass checks the rules of site_check.go.
type Site struct {
	*World
	Discovery
	Hosts []*Host
	Names *Names

	addresses byte // counts those that were given out
	roster    roster
}

// firstUnknownID is above all ids that a cluster gives out in a seed.
const firstUnknownID = 1000

func (w *World) newSite(d Discovery) *Site {
	s := &Site{World: w, Discovery: d, Names: w.newNames("")}
	s.roster.reset()
	if d.HasTLS {
		w.Authority = NewAuthority(w.Cluster, "ours")
	}
	return s
}

// form forms the cluster, and waits until all hosts are members.
func (s *Site) form() {
	s.Pass(s.Between(0, 3*time.Second))
	s.Form(s)
	s.Await("join", s.unjoined)
	s.Tidy()
	s.endRound()
}

// NewAddress returns an address that no host has had.
func (s *Site) NewAddress() netip.Addr {
	s.addresses++
	return netip.AddrFrom4([4]byte{127, 0, 10, s.addresses})
}

// newHost returns a host that is down, has an empty volume, and is not in DNS.
func (s *Site) newHost() *Host { return s.Host(firstUnknownID + core.NodeID(s.addresses)) }

// Add adds a host that is down, and has an empty volume. The truth has it after Adopt.
func (s *Site) Add() *Host {
	h := s.newHost()
	s.Enlist(h)
	return h
}

// Enlist adds a host to the site and to DNS.
func (s *Site) Enlist(h *Host) {
	s.Hosts = append(s.Hosts, h)
	s.Names.setBlind(h.ID, false)
	s.Publish()
}

// delist takes a host out of the site and out of DNS.
func (s *Site) delist(id core.NodeID) {
	s.Hosts = slices.DeleteFunc(s.Hosts, func(h *Host) bool { return h.ID == id })
	s.Publish()
}

// Drop stops a host, and takes it out of the site and out of the truth. Its node stays a member.
func (s *Site) Drop(h *Host) {
	s.Stop(h)
	s.Forget(h.ID)
}

// Where returns the hosts that match, in random order.
func (s *Site) Where(matches func(*Host) bool) []*Host {
	list := slices.DeleteFunc(slices.Clone(s.Hosts), func(h *Host) bool { return !matches(h) })
	s.Rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// All returns all hosts, in random order.
func (s *Site) All() []*Host { return s.Where(func(*Host) bool { return true }) }

// Chance reports true with a probability in percent.
func (w *World) Chance(percent int) bool { return w.Rand.IntN(100) < percent }

// announce changes the truth about a host, if it has any.
func (s *Site) announce(h *Host, state rules.State) {
	if n := s.Node(h.ID); n != nil {
		n.State = state
	}
	s.Tell(fmt.Sprint(h.name(), " is ", state))
}

// Start starts the hosts that are down. The node on a copy may refuse.
func (s *Site) Start(hosts ...*Host) {
	for _, h := range hosts {
		if h.Node != nil {
			continue
		}
		s.announce(h, rules.Running)
		if err := h.TryStart(); !h.IsCopy {
			s.Check(err)
		}
	}
}

// StartAll starts the hosts that are down, at once or within a few seconds.
func (s *Site) StartAll() {
	most := Pick(s.World, time.Millisecond, 500*time.Millisecond)
	for _, h := range s.Where(func(h *Host) bool { return h.Node == nil }) {
		s.Start(h)
		s.Pass(s.Between(0, most))
	}
}

// Kill kills the hosts that run.
func (s *Site) Kill(hosts ...*Host) {
	for _, h := range hosts {
		if h.Node != nil {
			s.announce(h, rules.Killed)
			h.Kill()
		}
	}
}

// Stop kills each of the hosts that run, or stops it in order.
func (s *Site) Stop(hosts ...*Host) {
	for _, h := range hosts {
		if h.IsCopy {
			_ = h.Reap() // it may have ended by itself
		}
		if h.Node == nil || h.fuse.isLit() || h.IsCopy || s.Chance(60) {
			s.Kill(h)
			continue
		}
		s.announce(h, rules.Stopped)
		h.Stop()
	}
}

// Defuse cancels the kills of Host.KillAt that have not happened.
func (s *Site) Defuse() {
	for _, h := range s.Hosts {
		if h.fuse != nil {
			h.fuse.left.Store(0)
		}
	}
	s.Pass(lookPeriod)
}

// Adopt gives each host the id of its node, and puts just these hosts into the truth. All must be
// members. A host whose id was not the expected one is restarted, because parts configure a node by
// its id. The operator then deletes the directories of its former ids, and omits --learner.
func (s *Site) Adopt() {
	s.roster.placed = nil
	changed := s.Where(func(h *Host) bool { return h.ID != h.status.Node })
	for _, h := range changed {
		delete(s.hosts, h.ID)
	}
	s.Truth.Nodes, s.newest = nil, max(s.newest, s.roster.highest)
	slices.SortFunc(s.Hosts, func(a, b *Host) int { return int(a.status.Node) - int(b.status.Node) })
	for _, h := range s.Hosts {
		h.ID, h.IsLearner = h.status.Node, false
		s.hosts[h.ID] = h
		s.Truth.Nodes = append(s.Truth.Nodes, rules.Node{ID: h.ID, API: h.API, Routes: h.Routes})
	}
	s.Tell("the hosts have their ids")
	for _, h := range changed {
		former := h.status.Discovery.Former
		s.announce(h, rules.Stopped)
		h.Stop()
		for _, dir := range former {
			s.Check(os.RemoveAll(dir))
		}
		h.held = nil
		s.Start(h)
	}
	s.Pass(lookPeriod)
	s.Await("join", s.unjoined)
}

// Init runs raft-node init on a host after a delay, in the background. The node of the host need
// not run. wait lets time pass until init ends, at the latest after limit; cancel ends it at once.
func (s *Site) Init(h *Host, delay, limit time.Duration) (wait func() error, cancel func()) {
	process := s.Network.Start(h.IP)
	c := server.Config{Cluster: s.name, Bind: h.peerIP.String()}
	h.discoverBy(process, &c)
	if s.Authority != nil {
		c.PeerTLS.Files = h.tlsFiles()
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	result := make(chan error, 1)
	s.dying.Go(func() { // ends with ctx
		defer process.Kill()
		time.Sleep(delay)
		_, err := server.Init(ctx, c)
		result <- err
	})
	return func() error {
		defer cancel()
		for len(result) == 0 {
			s.Pass(lookPeriod)
		}
		err := <-result
		s.Note("init on %s: %v", h.name(), err)
		return err
	}, cancel
}

// TryInit runs init on any host.
func (s *Site) TryInit() error {
	before := s.Directories()
	wait, _ := s.Init(s.All()[0], 0, Patience)
	err := wait()
	if before == 0 && IsRefusal(err) {
		s.Require(s.Directories() == 0, RuleHistory, "init has begun a cluster, but says: %v", err)
	}
	return err
}

// MustInit is TryInit for hosts that are ready.
func (s *Site) MustInit() { s.Check(s.TryInit()) }

// InitUntil begins init, and waits until some hosts have directories. The result ends that command.
func (s *Site) InitUntil(directories int) (cancel func()) {
	_, cancel = s.Init(s.All()[0], 0, restTime)
	s.Await("init", func() error {
		if n := s.Directories(); n < directories {
			return fmt.Errorf("%d hosts have a directory, want %d", n, directories)
		}
		return nil
	})
	return cancel
}

// IsRefusal reports whether an error of init says that nothing was changed.
func IsRefusal(err error) bool {
	return errors.Is(err, server.ErrClusterExists) ||
		err != nil && strings.HasPrefix(err.Error(), "no cluster was formed")
}

// Directories counts the directories of nodes on all hosts.
func (s *Site) Directories() (n int) {
	for _, h := range s.Hosts {
		n += len(h.identities())
	}
	return n
}

// Founder returns the host that init chooses.
func (s *Site) Founder() *Host {
	eligible := s.Where(func(h *Host) bool { return !h.IsLearner })
	return slices.MinFunc(eligible, func(a, b *Host) int {
		return strings.Compare(a.PeerAddr(), b.PeerAddr())
	})
}

// Neighbor forms another cluster of three hosts, which have a name in DNS of their own, and none of
// the settings of the parts. The caller kills them.
func (s *Site) Neighbor(cluster string) (hosts []*Host) {
	names := s.newNames(cluster)
	for range MinVoters {
		h := s.newHost()
		h.names, hosts = names, append(hosts, h)
	}
	names.publish(hosts)
	s.Start(hosts...)
	wait, _ := s.Init(hosts[0], 0, Patience)
	s.Check(wait())
	return hosts
}

// prepareRestore reports whether only the first of some hosts is to be restored, with --discover.
// The others then join one by one, and so keep their ids. If these are not 1 to n, each host is
// restored with its id.
func (s *Site) prepareRestore(ids []core.NodeID) (othersJoin bool) {
	s.EndHistory()
	s.newest = slices.Max(ids)
	for id, h := range s.hosts {
		if h.Node == nil && !slices.Contains(ids, id) {
			delete(s.hosts, id)
		}
	}
	if int(s.newest) != len(ids) {
		return false
	}
	for _, id := range ids[1:] {
		s.Names.setBlind(id, true)
	}
	s.roster.queue = slices.Clone(ids[1:])
	return true
}
