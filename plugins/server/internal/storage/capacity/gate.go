package capacity

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// anyIndex is gate.to of a gate that lets all later commands pass.
const anyIndex core.Index = math.MaxUint64

// answerRounds is how long it may take until an order reflects a claim.
const answerRounds = 3

// gate decides what a replica takes from its leader, from when the replica is excluded or finds no
// room until it has caught up. The gate follows the leader's orders:
//
//   - While the leader's state does not fit, the replica takes no commands, unless it lacks only
//     memory and the majority needs it. The brake then protects its node.
//   - If all states since its last entry fit, the replica takes entries. While it is excluded, it
//     takes only those that the leader has run.
//   - If only the present state fits, as after deletions, the replica asks for a new snapshot.
//
// The zero value is a closed gate that waits for an order.
type gate struct {
	order *order // the newest; nil: none has come yet

	from, to      core.Index // it takes the commands after from and up to to, and later snapshots
	takesSnapshot bool
	takesAll      bool // all commands pass nevertheless, because the majority needs the replica

	lack         string // core.GroupStatus.Stalled
	isStalled    bool   // see claim
	lackedMemory bool   // at any time it had less than plenty, so an order must cover the entries
	fetchAt      int    // the round before which it asks for no snapshot
	neededFor    int    // the rounds for which it has stalled without being excluded
}

func (g *gate) isClosed() bool { return g.to == 0 }

// passing returns the number of the first entries of an append that pass.
func (g *gate) passing(m *core.Message) int {
	i := slices.IndexFunc(m.Entries, func(e core.Entry) bool {
		return isCommand(e) && (e.Index <= g.from || e.Index > g.to)
	})
	if i < 0 || g.takesAll {
		return len(m.Entries)
	}
	return i
}

// obey keeps an order. An exclusion takes effect at once, because the entries that follow it have
// no bound for this node.
func (g *gate) obey(o order) {
	g.order = &o
	if o.isExcluded {
		g.to, g.takesAll = min(g.to, o.applied), false
	}
}

// reset closes the gate until the next order.
func (g *gate) reset() { g.order, g.to, g.takesSnapshot, g.takesAll = nil, 0, false, false }

// stepGates sets the gates for a round. It adds what they need to the reliefs, of which there is
// one for each replica, and returns the claims of this node.
func (g *Guard) stepGates(reliefs []engine.Relief) (claims []claim) {
	unpromised := g.memory
	for i, r := range g.replicas {
		f := g.followers[r.Group]
		room := ownRoom{r, g.self.disk, &unpromised, g.sum.backlog, g.lackOf(f) != ""}
		if f.gate = g.nextGate(f.gate, &room); f.gate == nil {
			continue
		}
		isExcluded := r.isExcluded
		if o := f.gate.order; o != nil {
			reliefs[i].Fetch = f.gate.decide(&room, g.round)
			hasCaughtUp := !f.gate.isStalled && !room.wasDeclined && r.Applied >= o.applied
			if hasCaughtUp && !o.isExcluded {
				f.gate = nil
				continue
			}
			isExcluded = o.isExcluded || f.gate.isStalled
			if !f.gate.isClosed() || f.gate.takesSnapshot { // other gates must not count on this memory
				unpromised.used += max(o.peak-r.footprint(), 0)
			}
		}
		reliefs[i].Bar = reliefs[i].Bar || isExcluded && r.Leader != 0
		// An open gate is of no use to the majority while there is no room for what passes it. A braked
		// replica needs only the disk.
		isOnlyBraked := r.IsBraked && f.lack != core.StalledDisk
		declines := room.wasDeclined && !isOnlyBraked
		claims = append(claims, claim{r.Group, f.gate.isStalled || declines})
	}
	return claims
}

// nextGate returns the gate that a replica has in this round, or nil.
func (g *Guard) nextGate(old *gate, r *ownRoom) *gate {
	switch leads := r.Leader == g.id; {
	case leads && r.isExcluded: // it gives up the lead, and the next leader excludes it
		return new(gate)
	case leads, old == nil && (!r.wasDeclined || !r.mayStall()):
		return nil
	case !g.hearsLeader(r.replica) && !r.memory.isOverLimit(0):
		return nil // only entries can tell the replica of this leader
	case old == nil: // it may need a smaller snapshot
		return &gate{to: anyIndex, takesSnapshot: true}
	}
	return old
}

// mayStall reports whether the gate of a replica may close. Below core.ServedLevel, the group is
// being created, or its leader may be of a release that sends no order to open the gate.
func (r *replica) mayStall() bool { return r.Level >= core.ServedLevel }

// hearsLeader reports whether reports are exchanged with the leader of a replica, if it has one.
func (g *Guard) hearsLeader(r *replica) bool {
	isLeader := func(m member) bool { return m.id == r.Leader }
	sharesMachine := func(other *replica) bool { return other.isAnyMember(isLeader) }
	return r.Leader == 0 || r.KnowsLeader && slices.ContainsFunc(g.replicas, sharesMachine)
}

// decide sets the gate for a round, and returns engine.Relief.Fetch. The gate must have an order.
func (g *gate) decide(r *ownRoom, round int) (fetch core.Index) {
	o := g.order
	if r.Applied >= o.applied { // the past is behind the replica
		o.peak = o.memory
	}
	present, past := Steady, Stall
	if !o.isExcluded { // the bounds of the leader protect the replica
		present, past = burst, burst
	}
	fitsNow := r.hasMemory(o, o.memory, present, 2*r.footprint()/peakShare)
	fitsPast := r.hasMemory(o, o.peak, past, 0)
	g.lackedMemory = g.lackedMemory || !r.memory.hasPlenty() || !fitsNow || !fitsPast
	g.from, g.to, g.lack = 0, anyIndex, ""
	if g.lackedMemory {
		g.from = o.since
	}
	hasDisk := r.hasDisk(o, max(o.size, r.next.size), 0)
	switch {
	case !fitsNow || !fitsPast:
		g.to, g.lack = 0, core.StalledMemory
	case !hasDisk:
		g.to, g.lack = 0, core.StalledDisk
	case o.isExcluded && r.isOverMemoryLimit():
		g.to, g.lack = o.applied, core.StalledMemory
	case o.isExcluded:
		g.to = o.applied
	}
	// A snapshot replaces the files of the replica. It is of no use if the replica would stall again.
	snapshotHelps := fitsNow && r.hasDisk(o, o.size, r.fileBytes()-o.size)
	g.isStalled, g.takesSnapshot = g.isClosed(), snapshotHelps && fitsPast
	g.neededFor++
	if !g.isStalled || o.isExcluded {
		g.neededFor = 0
	}
	isNeeded, onlyStores := g.neededFor > answerRounds, r.IsBraked && !o.isExcluded
	g.takesAll = hasDisk && (isNeeded || onlyStores)

	snapshotFreesHalf := 2*o.size <= max(o.snapshot, r.fileBytes())
	reached, isStuck := r.Last, g.isClosed() || r.Last < g.from || r.wasDeclined && snapshotFreesHalf
	if r.IsBraked { // its log has entries that it cannot apply
		reached, isStuck = r.Applied, isClearlyLess(o.memory, r.footprint())
	}
	if !isStuck || !snapshotHelps || !r.disk.stores(o.size) || reached >= o.applied ||
		round < g.fetchAt {
		return 0
	}
	g.fetchAt = round + restRounds(o.size)
	// A new snapshot needs a commit, and that may need a replica which is not excluded.
	waitsForSmaller := o.isExcluded && o.snapshot > 2*o.size
	if newestWillDo := fitsPast && r.disk.stores(o.snapshot) && !waitsForSmaller; newestWillDo {
		return max(reached+1, g.from, 2) - 1
	}
	return o.applied
}

// ownRoom is what a gate knows of its replica and its node in a round.
type ownRoom struct {
	*replica
	disk        *Disk   // nil: it has plenty
	memory      *memory // with what the gates before this one have let in
	allBacklog  int64   // the part of memory.peak that entries are expected to add
	wasDeclined bool    // a message has recently found no room
}

// isOverMemoryLimit leaves out the forecast for entries that are not applied yet. That forecast is
// high during any replay, so it may delay a replica, but is not reported.
func (r *ownRoom) isOverMemoryLimit() bool {
	measured := *r.memory
	measured.peak -= r.allBacklog
	return measured.isOverLimit(r.byBound.bytes)
}

// hasMemory reports whether the node stays within a threshold if the state takes so many bytes, or
// else frees at least gain bytes. The other replicas may wait for the room that this one frees.
func (r *ownRoom) hasMemory(o *order, bytes int64, within Threshold, gain int64) bool {
	growth := bytes - r.footprint()
	switch {
	case r.memory.limit == 0 || growth <= r.memory.below(within) || growth < -gain:
		return true
	case !o.isExcluded: // the majority needs the replica, so only growth stops it
		return growth <= r.memory.trialBytes()
	}
	return r.Group == core.DefaultGroup && bytes <= SmallDefault.Of(r.memory.limit)
}

// hasDisk reports whether the leader's state leaves the disk within its limit. For a replica that
// is excluded, a machine of this size must also be able to grow once so many bytes are freed.
func (r *ownRoom) hasDisk(o *order, size, freed int64) bool {
	d := r.disk
	if d == nil {
		return true
	}
	outgrows := o.size-r.next.size-r.next.unsaved > segments.Of(d.Reserve) &&
		d.Free+r.fileBytes()-o.size < d.snapshotRoom(o.size)
	return !outgrows && (!o.isExcluded || d.isSmall(size) || d.Free+freed >= d.needs(grows, size))
}
