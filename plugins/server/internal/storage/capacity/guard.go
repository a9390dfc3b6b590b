package capacity

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

const (
	// Period is the length of a round.
	Period core.Instant = 200e6
	// reportRounds is how long a report holds, and how long a node may be silent and still count.
	reportRounds = 10
	// calmRounds is the distance between two looks at the machines while there is plenty of room.
	calmRounds = 5
)

// Guard decides for one node. Its methods must not be called at the same time.
type Guard struct {
	id    core.NodeID
	away  core.Instant // the silence of a leader that counts as an absence; see contact
	round int
	heard []report // the newest of each other node, ascending

	// The state of this round.
	disk          Disk
	memory        memory
	self          node   // with disk and memory, unless there is plenty
	nodes         []node // self, and those whose reports hold
	countsDisks   bool   // one of nodes lacks plenty of disk
	countsMemory  bool   // or of memory
	replicas      []*replica
	byGroup       map[core.GroupID]*replica
	sum           totals
	neededReliefs bool  // in the last round
	defaultHeld   int64 // by the default machine in the last round below Peak

	// Admission.
	logged, stored meter // what all admitted commands add to the logs, and to the memory
	shares         shares

	// Messages from leaders.
	followers                map[core.GroupID]*follower
	received, receivedBefore int64 // bytes of entries in this round, and in the one before
	declined                 Declined
	stalled                  map[core.GroupID]core.NodeID
}

// node is what a Guard knows of a node in a round. A node that sends no reports has plenty of room.
type node struct {
	id     core.NodeID
	isSelf bool
	disk   *Disk   // nil: it has plenty
	memory *memory // likewise
	// caughtUp is memory once the node has the states of this node's replicas. Its report is older
	// than those, and would grant the same room twice. Without a limit, it has plenty.
	caughtUp memory
	claims   map[core.GroupID]bool // its replicas that have a gate, each with claim.isStalled
}

// totals has the sums and maxima of all replicas in a round. The int64 are bytes.
type totals struct {
	largest  int64 // the most that a snapshot of one machine may need
	unsaved  int64 // the sum of estimate.unsaved
	changing int   // the number of machines whose size has changed since the last round
	active   int   // the number of Lua machines that have recently applied an entry
	backlog  int64 // the sum of replica.backlog
	current  int64 // the memory in use, with all that passes
}

// New returns the Guard of a node whose leaders send heartbeats at this interval. It admits
// everything until the first Round.
func New(id core.NodeID, heartbeat core.Instant) *Guard {
	return &Guard{
		id: id, away: max(awayTime, 2*heartbeat), round: -1, followers: map[core.GroupID]*follower{},
	}
}

// SkipRound ends a round without a look at the machines if none is needed, and reports whether it
// has done so. Otherwise the caller continues with Round.
func (g *Guard) SkipRound(d Disk) bool {
	isCalm := !g.countsDisks && !g.countsMemory && len(g.heard) == 0 && d.hasPlenty(g.sum.largest)
	if !isCalm || (g.round+1)%calmRounds == 0 {
		return false
	}
	g.round++
	return true
}

// Round takes the measurements of a round, and returns what the node has to do.
func (g *Guard) Round(in *Input) *Plan {
	g.round++
	p := new(Plan)
	g.received, g.receivedBefore = 0, g.received
	g.shares = shares{askedBefore: g.shares.asked}
	p.Declined, g.declined = g.declined, Declined{}

	g.sum = totals{}
	g.updateReplicas(in.Replicas)
	g.measureDisk(in.Disk, p)
	g.measureMemory(in.Memory, p)
	g.updateNodes()
	g.updateMembers(in.Peers)

	reliefs, extra := make([]engine.Relief, len(g.replicas)), 0
	for i, r := range g.replicas {
		g.tendMemory(r, p)
		reliefs[i] = g.reliefOf(r, &extra)
	}
	claims := g.stepGates(reliefs)
	p.Reports, p.Brake = g.reports(claims), g.brake(in.Memory)
	p.IsCounting = g.countsDisks || g.countsMemory

	// Reliefs wake idle replicas, so they are given only while needed, and once more to end them.
	needsReliefs := g.countsDisks || len(claims) > 0
	if needsReliefs || g.neededReliefs {
		p.Reliefs = reliefs
		p.KeyBytes, p.ReplyBytes = g.keptLimits()
	}
	g.neededReliefs = needsReliefs
	return p
}

// updateReplicas gives each replica its measurements, and forgets those that are gone.
func (g *Guard) updateReplicas(measured []Replica) {
	byGroup := make(map[core.GroupID]*replica, len(measured))
	followers := make(map[core.GroupID]*follower, len(measured))
	g.replicas = make([]*replica, len(measured))
	for i := range measured {
		m := &measured[i]
		r, f := g.byGroup[m.Group], g.followerOf(m.Group)
		if r == nil {
			r = newReplica(m, g.round)
			f.behindTo = max(f.behindTo, m.Commit)
		}
		r.update(m, g.id, f.behindTo, g.round)
		g.replicas[i], byGroup[m.Group], followers[m.Group] = r, r, f
		if m.IsBraked && g.lackOf(f) != core.StalledDisk {
			g.decline(f, m.Group, core.StalledMemory)
		}
	}
	g.byGroup, g.followers = byGroup, followers
}

// updateNodes takes the reports that still hold.
func (g *Guard) updateNodes() {
	g.self = node{id: g.id, isSelf: true}
	if g.disk.isShort || !g.disk.hasPlenty(g.sum.largest) {
		g.self.disk = &g.disk
	}
	if !g.memory.hasPlenty() {
		g.self.memory, g.self.caughtUp = &g.memory, g.memory
	}
	g.heard = slices.DeleteFunc(g.heard, func(r report) bool { return r.rounds == 0 })
	g.nodes = append(g.nodes[:0], g.self)
	for i := range g.heard {
		r := &g.heard[i]
		r.rounds--
		r.catchUp(g.replicas)
		g.nodes = append(g.nodes, r.node)
	}
	g.countsDisks = g.isAnyNode(func(n node) bool { return n.disk != nil })
	g.countsMemory = g.isAnyNode(func(n node) bool { return n.memory != nil })
}

func (g *Guard) isAnyNode(is func(node) bool) bool { return slices.ContainsFunc(g.nodes, is) }

// node returns what is known of a node in this round.
func (g *Guard) node(id core.NodeID) node {
	if i := slices.IndexFunc(g.nodes, func(n node) bool { return n.id == id }); i >= 0 {
		return g.nodes[i]
	}
	return node{id: id}
}
