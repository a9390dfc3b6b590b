package discovered

import (
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// episode is something that happens to a site. It begins at rest, and ends all its faults.
type episode struct {
	name string
	run  func(*site)
}

// episodes are what may happen to a cluster.
var episodes = []episode{
	{"empty-volumes", (*site).unmount},
	{"init-again", (*site).initAgain},
	{"names", (*site).restartMisled},
	{"strangers", (*site).meetStrangers},
	{"joins", (*site).grow},
	{"addresses", func(s *site) { s.readdress(false) }},
	{"addresses-empty", func(s *site) { s.readdress(true) }},
	{"copy", (*site).startCopy},
	{"resize", (*site).resize},
	{"exchange", (*site).exchange},
	{"recover", func(s *site) { s.rebuild(s.recoverFrom) }},
	{"restore", func(s *site) { s.rebuild(s.restoreOn) }},
}

// maxHosts bounds the hosts of a site.
const maxHosts = 7

// unmount starts one, two or all hosts on empty volumes, and later on their old ones.
func (s *site) unmount() {
	hosts := s.shuffled()
	hosts = hosts[:pick(s.world, 1, 2, len(hosts))]
	volumes := make([]*volume, len(hosts))
	for i, h := range hosts {
		h.stop()
		volumes[i], h.volume = h.volume, s.newVolume()
	}
	s.note("%d hosts have empty volumes", len(hosts))
	s.pass(callTime)
	written := s.ledger.total()
	s.startAll()
	s.pass(s.upTo(30 * time.Second))
	if len(hosts) == len(s.hosts) {
		s.count("all volumes empty")
		s.require(s.directories() == 0 && s.ledger.total() == written, ruleHistory,
			"nodes on empty volumes have formed a cluster")
	}
	for i, h := range hosts {
		h.stop()
		h.volume = volumes[i]
	}
	s.note("the old volumes are back")
	s.startAll()
}

// restartMisled restarts hosts while DNS lies. Nodes with data do not need it.
func (s *site) restartMisled() {
	s.mislead(pick(s.world, nothing, subset, stale))
	for _, h := range s.shuffled()[s.rand.IntN(len(s.hosts)):] {
		h.stop()
	}
	s.startAll()
	s.rest()
	if len(s.hosts) < maxHosts {
		s.addHost().start()
		s.pass(s.upTo(15 * time.Second))
	}
	s.mislead(truthful)
}

// meetStrangers lets DNS also return the nodes of another cluster, which may have the same name. An
// empty node does not join it, and neither cluster changes.
func (s *site) meetStrangers() {
	other := s.newSite(pick(s.world, s.cluster, defaults.Cluster+"-other"))
	other.ledger.period = 4 * writePeriod
	for range minVoters {
		other.addHost().start()
	}
	other.mustInit()
	other.rest()
	var extra []string
	for _, h := range other.shuffled()[s.rand.IntN(minVoters):] {
		extra = append(extra, h.ip.String())
	}
	s.names.set(func(n *names) { n.extra = extra })
	s.note("DNS also returns %v, of cluster %s", extra, other.cluster)
	s.shuffled()[0].stop()
	if len(s.hosts) < maxHosts {
		s.addHost()
	}
	s.startAll()
	s.pass(s.upTo(20 * time.Second))
	other.rest()
	s.require(len(other.truth.members) == minVoters, ruleHistory, "the other cluster has grown to %v",
		other.truth.members)
	s.mislead(truthful)
	for _, h := range other.shuffled() {
		other.dropHost(h)
	}
}

// grow starts up to three hosts at once, while replies are lost and nodes are killed.
func (s *site) grow() {
	losses := s.rand.IntN(4)
	s.names.set(func(n *names) { n.losses = losses })
	leader := s.leader()
	if s.chance(0.4) {
		leader.process.fuse.Store(1 + s.rand.Int64N(10))
	}
	for range min(1+s.rand.IntN(3), maxHosts-len(s.hosts)) {
		h := s.addHost()
		h.isLearner = s.chance(0.2)
		h.start()
		if s.chance(0.3) {
			h.process.fuse.Store(1 + s.rand.Int64N(40))
		}
	}
	s.pass(s.upTo(pick(s.world, 100*time.Millisecond, 2*time.Second, 12*time.Second)))
	if s.chance(0.3) {
		leader.stop()
	}
	s.pass(s.upTo(3 * time.Second))
	s.defuse()
	s.startAll()
	s.settle()
	s.names.set(func(n *names) { s.counts["reply to a join lost"] += losses - max(n.losses, 0) })
	s.require(len(s.orphans()) == 0, ruleIDs, "no node has taken the ids %v", s.orphans())
}

// readdress restarts all hosts at each other's addresses, or at new ones. One may lose its volume.
func (s *site) readdress(losesVolume bool) {
	hosts := s.shuffled()
	for _, h := range hosts {
		h.stop()
	}
	if s.chance(0.3) {
		s.mislead(pick(s.world, subset, stale, nothing))
	}
	first, isSwap := hosts[0].ip, s.chance(0.6)
	for i, h := range hosts {
		switch {
		case !isSwap:
			h.ip = s.newIP()
		case i+1 < len(hosts):
			h.ip = hosts[i+1].ip
		default:
			h.ip = first
		}
	}
	s.note("all addresses change; swapped: %t", isSwap)
	if losesVolume {
		s.note("%v loses its volume", hosts[0])
		hosts[0].volume = s.newVolume()
	}
	s.publish()
	s.startAll()
	s.pass(s.upTo(15 * time.Second))
	s.mislead(truthful)
	if losesVolume && s.chance(0.7) { // the operator does not wait for an exchange
		s.await(restTime, func() error { return ignoreDead(s.unrest()) })
		s.removeOrphans()
	}
}

// removeOrphans removes the members that no host runs.
func (s *site) removeOrphans() {
	for _, id := range s.orphans() {
		s.remove(id)
	}
}

// startCopy runs a copy of the volume of a running member on another host, for a while.
func (s *site) startCopy() {
	original, h := s.shuffled()[0], s.addHost()
	h.isCopy, h.zone, h.isLearner = true, original.zone, original.isLearner
	s.Check(os.CopyFS(h.volume.path, os.DirFS(original.volume.path)))
	s.note("%v has a copy of %v", h, original)
	if s.chance(0.3) { // both then count the same number of starts
		original.stop()
		original.start()
	}
	s.pass(s.upTo(3 * time.Second))
	h.start()
	s.pass(s.upTo(20 * time.Second))
	s.dropHost(h)
}

// resize goes to five hosts, to three, and to five again. The hosts keep their volumes.
func (s *site) resize() {
	isEligible := func(h *host) bool { return !h.isLearner }
	for len(s.where(isEligible)) < maxVoters {
		s.addHost().start()
	}
	s.rest()
	leaving := s.where(isEligible)[minVoters:]
	var former []core.NodeID
	for _, h := range leaving {
		former = append(former, h.id())
		hasSpareVote := len(votersOf(s.truth.members)) >= minVoters
		if s.chance(0.3) && hasSpareVote { // it learns of its removal when it starts
			h.stop()
		}
		s.remove(h.id())
		s.pass(s.upTo(3 * time.Second))
		s.dropHost(h)
	}
	s.rest()
	s.hosts = append(s.hosts, leaving...)
	s.publish()
	s.startAll()
	s.settle()
	for _, h := range leaving {
		s.require(!slices.Contains(former, h.id()), ruleIDs, "%v has the id of a removed node", h)
	}
}

// exchange kills a voter beside a spare. When the exchange is due, the spare or the leader is
// killed, or the voter returns.
func (s *site) exchange() {
	for len(s.where(s.isSpare)) == 0 {
		s.addHost().start()
		s.rest()
	}
	dead := s.where(s.isVoter)[0]
	dead.kill()
	if s.chance(0.5) {
		s.Unplug(dead.ip)
	}
	s.ledger.period = 10 * writePeriod
	s.pass(replaceAfter - 2*callTime)
	resume := s.hush() // so that the next change of a disk belongs to the exchange
	struck := pick(s.world, "spare", "leader", "voter", "nobody")
	s.count("exchange that strikes " + struck)
	switch struck {
	case "spare":
		for _, h := range s.where(s.isSpare) {
			h.process.fuse.Store(1 + s.rand.Int64N(6))
		}
	case "leader":
		s.leader().process.fuse.Store(1 + s.rand.Int64N(6))
	case "voter":
		s.pass(time.Second + s.upTo(3*time.Second))
		s.Heal()
		dead.start()
	}
	s.pass(10 * time.Second)
	resume()
	s.defuse()
	for _, h := range s.where(func(h *host) bool { return h != dead }) {
		h.start()
	}
	if s.chance(0.6) {
		s.rest()
	}
	s.Heal()
	dead.start()
}
