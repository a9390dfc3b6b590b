package faults

import (
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxHosts bounds the hosts of a site during an episode.
	maxHosts = 7
	// outageTime bounds the time for which an episode keeps a majority down.
	outageTime = 12 * time.Second
)

// episodes returns the parts that need discovery.
func episodes() []whole.Part {
	joins, exchanges := changing(episode("joins", grow)), changing(episode("exchanges", exchange))
	joins.Prepare = func(w *whole.World) { w.Options.Discovery.HasFuses = true }
	exchanges.Prepare = joins.Prepare
	addresses := episode("addresses", readdress)
	addresses.Prepare = func(w *whole.World) { w.Options.Discovery.HasPeerNetwork = true }
	addressesEmpty := changing(episode("addresses-empty", readdressEmpty))
	addressesEmpty.Prepare = addresses.Prepare
	return []whole.Part{
		episode("empty-volumes", unmount), episode("init-again", initAgain),
		episode("twins", startCopy), addresses, addressesEmpty, joins, exchanges,
		changing(episode("names", restartMisled)), changing(episode("strangers", meetStrangers)),
		changing(episode("resizes", resize)), healing(),
	}
}

// episode returns a part whose strike begins at rest, and ends its own faults. Discovery must then
// settle without an operator, who afterwards goes back to the former number of hosts. run gets a
// host that has no only replica.
func episode(name string, run func(*whole.Site, *whole.Host)) whole.Part {
	begin := func(w *whole.World) bool {
		id, ok := expendable(w)
		if !ok || w.Truth.MayHinder(id) { // new nodes and stalled ones would not catch up
			return false
		}
		s, before := w.Site, slices.Clone(w.Site.Hosts)
		s.Begin(name)
		run(s, w.Host(id))
		s.AwaitSettled()
		s.Tidy()
		added := s.Where(func(h *whole.Host) bool { return !slices.Contains(before, h) })
		for _, h := range added[:len(s.Hosts)-len(before)] {
			Retire(w, h.ID)
		}
		return true
	}
	return whole.Part{
		Name: name, Kind: whole.Command, Odds: 40, Given: whole.WithDiscovery,
		Needs:   []whole.Trait{whole.SameMachines}, // see expendable
		Strikes: []whole.Strike{{Name: name, Weight: 6, AtRest: true, Begin: begin}},
	}
}

// changing returns an episode that changes the members.
func changing(p whole.Part) whole.Part {
	p.Breaks = []whole.Trait{whole.SameMembers}
	return p
}

// unmountAll stops some hosts, and gives them empty volumes. The result stops them again, and
// starts all hosts on their old volumes.
func unmountAll(s *whole.Site, hosts []*whole.Host) (putBack func()) {
	s.Stop(hosts...)
	var volumes []func()
	for _, h := range hosts {
		volumes = append(volumes, h.Unmount())
	}
	s.Note("%d hosts have empty volumes", len(hosts))
	return func() {
		s.Stop(hosts...)
		for _, putBack := range volumes {
			putBack()
		}
		s.Note("the old volumes are back")
		s.StartAll()
	}
}

// unmount starts one, half or all of the hosts on empty volumes, and later on their old ones. Only
// one can get its id back meanwhile: two would take the majority of a named machine with them.
func unmount(s *whole.Site, expendable *whole.Host) {
	hosts := whole.Pick(s.World, []*whole.Host{expendable}, s.All()[len(s.Hosts)/2:], s.All())
	most := outageTime
	if len(hosts) == 1 {
		most = 30 * time.Second // so it may get its id back
	}
	defer unmountAll(s, hosts)()
	s.StartAll()
	s.Pass(s.Between(0, most))
	s.Require(len(hosts) < len(s.Hosts) || s.Directories() == 0, whole.RuleHistory,
		"nodes on empty volumes have formed a cluster")
}

// initAgain runs init in a cluster that exists, while some hosts are down or have empty volumes.
func initAgain(s *whole.Site, _ *whole.Host) {
	if hosts := s.All(); s.Chance(70) { // the others have no leader, and the empty ones wait
		s.Stop(hosts...)
		empty := hosts[1+s.Rand.IntN(len(hosts)-1):]
		defer unmountAll(s, empty)()
		s.Start(empty...)
		s.Start(hosts[:s.Rand.IntN(2)]...)
	}
	before, err := s.Directories(), s.TryInit()
	s.Require(whole.IsRefusal(err) && s.Directories() == before, whole.RuleHistory,
		"init returns %v", err)
}

// restartMisled restarts hosts while DNS lies. Nodes with data do not need it.
func restartMisled(s *whole.Site, _ *whole.Host) {
	s.Mislead(whole.Pick(s.World, whole.Nothing, whole.Subset, whole.Stale))
	s.Stop(s.All()[s.Rand.IntN(len(s.Hosts)):]...)
	s.StartAll()
	s.AwaitSettled()
	s.Start(s.Add())
	s.Pass(s.Between(0, 8*time.Second))
	s.Mislead(whole.Truthful)
}

// meetStrangers lets DNS also return the nodes of another cluster, which may have the same name. An
// empty node does not join it, and neither cluster changes.
func meetStrangers(s *whole.Site, _ *whole.Host) {
	others := s.Neighbor(whole.Pick(s.World, s.Name(), "other"))
	s.Mislead(whole.Truthful, others[s.Rand.IntN(len(others)):]...)
	s.Stop(s.All()[0])
	s.Add()
	s.StartAll()
	s.Pass(s.Between(0, 15*time.Second))
	for _, h := range others {
		members := h.Group().Members
		s.Require(len(members) == len(others), whole.RuleHistory, "the other cluster has %v", members)
	}
	s.Mislead(whole.Truthful)
	s.Kill(others...)
}

// grow starts up to three hosts at once, while replies are lost and nodes are killed.
func grow(s *whole.Site, _ *whole.Host) {
	s.Names.LoseReplies(s.Rand.IntN(4))
	defer s.Names.LoseReplies(0)
	leader := s.Host(s.LeaderOf(core.DefaultMachine))
	if s.Chance(40) {
		leader.KillAt(1 + s.Rand.IntN(10))
	}
	for range min(1+s.Rand.IntN(3), maxHosts-len(s.Hosts)) {
		h := s.Add()
		h.IsLearner = s.Chance(20)
		s.Start(h)
		if s.Chance(30) {
			h.KillAt(1 + s.Rand.IntN(40))
		}
	}
	s.Pass(s.Between(0, whole.Pick(s.World, 100*time.Millisecond, 2*time.Second, 12*time.Second)))
	if s.Chance(30) {
		s.Stop(leader)
	}
	s.Pass(s.Between(0, 3*time.Second))
	s.Defuse()
	s.StartAll()
	s.AwaitSettled()
	s.Require(len(s.Orphans()) == 0, whole.RuleIDs, "no node has taken the ids %v", s.Orphans())
}

// readdress restarts all hosts at each other's addresses, or at new ones.
func readdress(s *whole.Site, _ *whole.Host) {
	hosts := s.All()
	s.Stop(hosts...)
	if s.Chance(30) {
		s.Mislead(whole.Pick(s.World, whole.Subset, whole.Stale, whole.Nothing))
	}
	first, isSwap := hosts[0].PeerIP(), s.Chance(60)
	for i, h := range hosts {
		switch {
		case !isSwap:
			h.Move(s.NewAddress())
		case i+1 < len(hosts):
			h.Move(hosts[i+1].PeerIP())
		default:
			h.Move(first)
		}
	}
	s.Note("all addresses change; swapped: %t", isSwap)
	s.Publish()
	s.StartAll()
	s.Pass(s.Between(0, outageTime))
	s.Mislead(whole.Truthful)
}

// readdressEmpty is readdress while one host loses its volume. The operator may not wait for an
// exchange.
func readdressEmpty(s *whole.Site, expendable *whole.Host) {
	s.Kill(expendable)
	expendable.LoseDisk()
	readdress(s, nil)
	if s.Chance(50) {
		s.AwaitJoins()
		s.Tidy()
	}
}

// startCopy runs a copy of the volume of a running member on another host, for a while.
func startCopy(s *whole.Site, original *whole.Host) {
	h := s.Add()
	h.IsCopy, h.Zone = true, original.Zone
	s.Pass(0)
	s.Check(os.CopyFS(h.Path(), os.DirFS(original.Path())))
	s.Note("host %v has a copy of node %d", h.IP, original.ID)
	if s.Chance(30) { // both then count the same number of starts
		s.Stop(original)
		s.Start(original)
	}
	s.Pass(s.Between(0, 3*time.Second))
	s.Start(h)
	s.Pass(s.Between(0, 15*time.Second))
	s.Drop(h)
}

// resize goes to five hosts, to three, and to five again. The hosts keep their volumes.
func resize(s *whole.Site, _ *whole.Host) {
	for len(s.Hosts) < maxMembers {
		s.Start(s.Add())
	}
	s.AwaitSettled()
	s.Tidy()
	leaving := slices.Clone(s.Hosts[whole.MinVoters:]) // the others have had room for all replicas
	for _, h := range leaving {
		hasSpareVote := len(s.Voters()) > whole.MinVoters && len(s.Rest().Groups) == 0
		if s.Chance(30) && hasSpareVote { // it learns of its removal when it starts
			s.Stop(h)
		}
		s.Remove(h.ID)
		s.Pass(s.Between(0, 3*time.Second))
		s.Drop(h)
	}
	s.AwaitSettled()
	highest := leaving[len(leaving)-1].ID
	for _, h := range leaving {
		s.Enlist(h)
	}
	s.StartAll()
	s.AwaitSettled()
	for _, h := range leaving {
		s.Require(h.Seen().Node > highest, whole.RuleIDs, "the removed node %d is node %d", h.ID,
			h.Seen().Node)
	}
}

// exchange kills a voter beside a spare. When the exchange is due, the spare or the leader is
// killed, or the voter returns.
func exchange(s *whole.Site, _ *whole.Host) {
	for len(s.Where(s.IsSpare)) == 0 {
		s.Start(s.Add())
		s.AwaitSettled()
	}
	dead := s.Where(s.IsVoter)[0]
	s.Kill(dead)
	if s.Chance(50) {
		s.Unplug(dead.IP)
	}
	s.Pass(s.ExchangeAfter() + s.Between(0, time.Second))
	struck := whole.Pick(s.World, "spare", "leader", "voter", "nobody")
	s.Note("the exchange strikes %s", struck)
	for _, h := range s.Hosts {
		if struck == "spare" && s.IsSpare(h) || struck == "leader" && h == s.Leader() {
			h.KillAt(1 + s.Rand.IntN(20))
		}
	}
	if struck == "voter" {
		s.Network.Heal()
		s.Start(dead)
	}
	s.Pass(5 * time.Second)
	s.Defuse()
	s.Start(s.Where(func(h *whole.Host) bool { return h != dead })...)
	if s.Chance(60) {
		s.AwaitSettled()
	}
	s.Network.Heal()
	s.Start(dead)
}
