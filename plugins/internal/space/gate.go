package space

import (
	"maps"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// gate decides what a replica takes from its leader, from when it is released or finds no room
// until it has caught up. It follows the leader's orders:
//
//   - While the leader's state does not fit, the replica takes no commands.
//   - If all states since its last entry fit, it takes entries. While it is released, it takes only
//     those that the leader has run.
//   - If only the present state fits, as after deletions, it asks for a new snapshot.
type gate struct {
	order *order // the newest; nil: none has come yet

	from, to      core.Index // it takes the commands after from and up to to, and later snapshots
	takesSnapshot bool

	lack         string // core.GroupStatus.Stalled
	isHeld       bool   // see claim
	lackedMemory bool   // at any time it had less than plenty, so an order must cover the entries
	fetchAt      int    // the round before which it asks for no snapshot
}

// admitted returns the number of the first entries of an append that pass.
func (g *gate) admitted(m *core.Message) int {
	i := slices.IndexFunc(m.Entries, func(e core.Entry) bool {
		return isCommand(e) && (e.Index <= g.from || e.Index > g.to)
	})
	if i < 0 {
		return len(m.Entries)
	}
	return i
}

// obey keeps an order. A release takes effect at once, because the entries that follow it have no
// bound for this node.
func (g *gate) obey(o order) {
	g.order = &o
	if o.isReleased {
		g.to = min(g.to, o.applied)
	}
}

// reset closes the gate until the next order.
func (g *gate) reset() { g.order, g.to, g.takesSnapshot = nil, 0, false }

// replica is what a gate knows of its replica in a round.
type replica struct {
	*engine.DiskUse
	disk       *room // nil: it has plenty
	memory     *memoryRoom
	group      *group
	tenant     *tenant
	isDeclined bool  // a message has recently found no room
	backlog    int64 // see memoryView
}

// isFull reports whether the memory is spent even without the forecast for entries that are not
// applied yet. That is high during any replay, so it may delay a replica, but is not reported.
func (r *replica) isFull() bool {
	measured := *r.memory
	measured.peak -= r.backlog
	return measured.isSpent(r.tenant.refused)
}

// hasMemory reports whether the node stays within a limit if the state takes so many bytes, or else
// frees at least gain bytes. The other replicas may wait for the room that this one frees.
func (r *replica) hasMemory(bytes, limit, gain int64, o *order) bool {
	own := r.tenant.memory + r.tenant.kept
	switch {
	case r.memory.limit == 0 || r.memory.used-own+bytes <= limit || bytes < own-gain:
		return true
	case !o.isReleased: // the majority needs it, so only growth stops it
		return bytes <= own+r.memory.trial()
	}
	// The default machine tells the node to drop the others.
	return r.Group == core.DefaultGroup && bytes <= r.memory.limit/smallShare
}

// hasDisk reports whether a machine of this size could grow if so many bytes were freed.
func (r *replica) hasDisk(size, freed int64) bool {
	return r.disk == nil || r.disk.isSmall(size) || r.disk.free+freed >= r.disk.needs(grows, size)
}

// outgrowsDisk reports whether the disk would be spent if the machine grew to this size.
func (r *replica) outgrowsDisk(size int64) bool {
	return r.disk != nil && size-r.group.size > r.disk.reserve/4 &&
		r.disk.free+r.group.used-size < r.disk.snapshotRoom(size)
}

// stores reports whether a snapshot of this size fits beside the files of the replica.
func (r *replica) stores(size int64) bool { return r.disk == nil || r.disk.takesSnapshot(size) }

// decide sets the gate for a round, and returns engine.Relief.Fetch. It needs an order.
func (g *gate) decide(r *replica, round int) (fetch core.Index) {
	o, m := g.order, r.memory
	if r.Applied >= o.applied { // the past is behind it
		o.peak = o.memory
	}
	calm, most := m.ceiling(keeps, 0), m.spentAt()
	if !o.isReleased {
		calm, most = m.fullAt(), m.fullAt()
	}
	fitsNow := r.hasMemory(o.memory, calm, 2*(r.tenant.memory+r.tenant.kept)/peakShare, o)
	fitsPast := r.hasMemory(o.peak, most, 0, o)
	hasDisk := !r.outgrowsDisk(o.size) && (!o.isReleased || r.hasDisk(max(o.size, r.group.size), 0))
	g.lackedMemory = g.lackedMemory || !m.hasPlenty() || !fitsNow || !fitsPast
	g.from, g.to = 0, math.MaxUint64
	if g.lackedMemory {
		g.from = o.since
	}
	switch {
	case !fitsNow || !fitsPast:
		g.to, g.lack = 0, core.StalledMemory
	case !hasDisk:
		g.to, g.lack = 0, core.StalledDisk
	case o.isReleased && r.isFull():
		g.to, g.lack = o.applied, core.StalledMemory
	case o.isReleased:
		g.to, g.lack = o.applied, ""
	default:
		g.lack = ""
	}
	// A snapshot replaces the files of the replica. It is of no use if the replica would stall again.
	helps := fitsNow && !r.outgrowsDisk(o.size) &&
		(!o.isReleased || r.hasDisk(o.size, r.group.used-o.size))
	g.isHeld, g.takesSnapshot = g.to == 0, helps && fitsPast
	isStuck := g.to == 0 || r.Last < g.from ||
		r.isDeclined && 2*o.size <= max(o.snapshot, r.group.used)
	if !isStuck || !helps || !r.stores(o.size) || r.Last >= o.applied || round < g.fetchAt {
		return 0
	}
	g.fetchAt = round + restRounds(o.size)
	if fitsPast && r.stores(o.snapshot) && o.snapshot <= 2*o.size {
		return max(r.Last+1, g.from, 2) - 1
	}
	return o.applied // the newest snapshot of the leader will not do
}

// isOver reports whether the replica counts again, and has caught up.
func (g *gate) isOver(r *replica) bool {
	return g.order != nil && !g.order.isReleased && !g.isHeld && !r.isDeclined &&
		r.Applied >= g.order.applied
}

// stepGates is the part of a round that sets the gates. It adds what they need to the reliefs, of
// which there is one for each use, and returns the claims of this node.
func (k *Keeper) stepGates(
	v *view, mv *memoryView, uses []engine.DiskUse, reliefs []engine.Relief,
) (claims []claim) {
	s := &k.stalls
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.contacts, func(id core.GroupID, _ *contact) bool { return mv.groups[id] == nil })
	gates, memory := map[core.GroupID]*gate{}, mv.own
	for i := range uses {
		u := &uses[i]
		_, isDeclined := s.declined[u.Group]
		r := replica{
			u, v.rooms[v.self], &memory, v.groups[u.Group], mv.groups[u.Group], isDeclined, mv.backlog,
		}
		g, isReleased := s.gates[u.Group], r.group.isReleased(v.self)
		switch {
		case u.Leader == v.self && isReleased: // it gives up the lead, and the next leader releases it
			g = new(gate)
		case u.Leader == v.self, g == nil && (!isDeclined || !r.group.byMajority):
			continue
		case !k.reaches(u.Leader, uses) && !memory.isSpent(0): // only entries can tell it of this leader
			continue
		case g == nil: // it may need a smaller snapshot
			g = &gate{to: math.MaxUint64, takesSnapshot: true}
		case g.order != nil:
			reliefs[i].Fetch = g.decide(&r, k.round)
			isReleased = g.order.isReleased || g.isHeld
			if g.isOver(&r) {
				continue
			}
			if g.to != 0 || g.takesSnapshot { // the other gates must not give the same memory away
				memory.used += max(g.order.peak-r.tenant.memory-r.tenant.kept, 0)
			}
		}
		reliefs[i].Bar = reliefs[i].Bar || isReleased && u.Leader != 0
		gates[u.Group], claims = g, append(claims, claim{u.Group, g.isHeld})
	}
	s.gates = gates
	return claims
}

// reaches reports whether reports are exchanged with the leader of a replica, if it has one.
func (k *Keeper) reaches(leader core.NodeID, uses []engine.DiskUse) bool {
	_, ok := k.config.Address(leader)
	return leader == 0 || ok && slices.ContainsFunc(uses, func(u engine.DiskUse) bool {
		return slices.ContainsFunc(u.Members, func(m core.Member) bool { return m.ID == leader })
	})
}

// hear keeps the claims and the orders in the data of a member's report.
func (s *stalls) hear(from core.NodeID, data []byte, now core.Instant) {
	claims, orders := decodeStalls(data)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.claims, from)
	if len(claims) > 0 {
		s.claims[from] = heard[[]claim]{claims, reportRounds}
	}
	for _, o := range orders {
		if o.isReleased {
			s.shut(o.group)
		}
		if g := s.gates[o.group]; g != nil {
			if s.contactOf(o.group).hearOrder(now) {
				g.reset()
			}
			g.obey(o)
		}
	}
}

// hasGate reports whether a group has a gate.
func (s *stalls) hasGate(id core.GroupID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.gates[id] != nil
}

// shut gives a group a gate that is closed, unless it has one. The caller holds mu.
func (s *stalls) shut(id core.GroupID) *gate {
	if s.gates[id] == nil {
		s.gates[id] = new(gate)
	}
	return s.gates[id]
}

// ageClaims begins a round, and returns the claims of the other nodes, each with claim.isHeld.
func (s *stalls) ageClaims() map[claimant]bool {
	all := map[claimant]bool{}
	for id, claims := range age(&s.mu, s.claims) {
		for _, c := range *claims {
			all[claimant{c.group, id}] = c.isHeld
		}
	}
	return all
}

// passingEntries returns how many entries of an append pass the gate of its group.
func (k *Keeper) passingEntries(m *core.Message) int {
	k.stalls.mu.Lock()
	defer k.stalls.mu.Unlock()
	if g := k.gateFor(m); g != nil {
		return g.admitted(m)
	}
	return len(m.Entries)
}

// passesChunk reports whether a chunk of a snapshot passes the gate of its group.
func (k *Keeper) passesChunk(m *core.Message) bool {
	k.stalls.mu.Lock()
	defer k.stalls.mu.Unlock()
	g := k.gateFor(m)
	if g != nil && g.takesSnapshot && m.Snapshot.Index >= g.from {
		g.fetchAt = max(g.fetchAt, int(k.lastRound.Load())+minPauseRounds) // no other one meanwhile
		return true
	}
	return g == nil
}

// gateFor returns the gate for an append or a chunk, or nil. It shuts the gate if the node has
// little room, and the message was admitted without regard to it. The caller holds stalls.mu.
func (k *Keeper) gateFor(m *core.Message) *gate {
	s, v := &k.stalls, k.memory.view.Load()
	if v == nil {
		return s.gates[m.Group]
	}
	t, last := v.groups[m.Group], core.Index(0)
	if t != nil {
		last = t.last
	}
	if t == nil || len(t.members) == 0 { // a new replica does not know its level yet
		t = v.groups[core.DefaultGroup]
	}
	if t != nil && t.byMajority && s.contactOf(m.Group).isUnbounded(m, last, k.config.Clock.Now()) {
		if disks := k.view.Load(); !v.own.hasPlenty() || disks != nil && disks.rooms[disks.self] != nil {
			s.shut(m.Group).reset()
		}
	}
	return s.gates[m.Group]
}
