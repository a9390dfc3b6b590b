package capacity

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// report is what another node has said, and for how many rounds that still holds.
type report struct {
	node
	rounds int

	// These outlast a report. Both sums cover the replicas whose entries the node takes.
	stored               int64 // the sum of replica.grown while a replica was up to date
	late                 int64 // the sum of replica.grown while a replica was behind
	stores, lates, shown trend // of stored, late and memory.used
}

// catchUp begins a round, and sets caughtUp: it adds the recent growth that no report has shown.
// Late growth is not added, because the node may have had it for long. But the node may also have
// been behind, so its reports show the recent growth only by what they show beyond the late one.
func (r *report) catchUp(replicas []*replica) {
	if r.memory == nil {
		return
	}
	for _, own := range replicas {
		isMember := slices.ContainsFunc(own.Members, func(m core.Member) bool { return m.ID == r.id })
		switch {
		case !isMember || r.claims[own.Group]:
		case own.wasBehind:
			r.late += own.grown
		default:
			r.stored += own.grown
		}
	}
	seen := max(r.shown.grownTo(r.memory.used)-r.lates.grownTo(r.late), 0)
	unseen := max(r.stores.grownTo(r.stored)-seen, 0)
	r.caughtUp = *r.memory
	r.caughtUp.used += unseen
	r.caughtUp.peak += unseen
}

// trend has the values of a number in the last reportRounds rounds, and in this one.
type trend []int64

// grownTo adds the value of a round, and returns how far it is above the least.
func (t *trend) grownTo(n int64) int64 {
	*t = append(slices.Delete(*t, 0, max(len(*t)-reportRounds, 0)), n)
	return n - slices.Min(*t)
}

// claim is what a replica with a gate tells the other members in each round.
type claim struct {
	group     core.GroupID
	isStalled bool // it has no room for the leader's state or messages; else it is catching up
}

// order is what a leader tells a member in each round, while the member is excluded or has a gate.
// Only running an entry shows what the entry takes, so the member learns that from the leader.
type order struct {
	group      core.GroupID
	isExcluded bool // no bound protects the member from the entries after applied

	since, applied core.Index
	peak           int64 // the most memory that the state and a call have taken from since to applied
	memory         int64 // what the state takes at applied
	snapshot, size int64 // the bytes of the newest snapshot, and the estimate of the next
}

// reports returns the reports to the nodes that share a machine with this one. A node with plenty
// of room sends only those that have an order.
func (g *Guard) reports(claims []claim) []core.Message {
	isNews := g.self.disk != nil || g.self.memory != nil || len(claims) > 0
	var receivers []core.NodeID
	orders := map[core.NodeID][]order{}
	for _, r := range g.replicas {
		for i := range r.members {
			m := &r.members[i]
			getsOrder := r.Leader == g.id && (m.hasGate || m.isExcluded)
			if getsOrder {
				orders[m.id] = append(orders[m.id], order{
					r.Group, m.isExcluded, r.peaks.since, r.Applied, r.peaks.most, r.footprint(),
					r.SnapshotBytes, r.next.size,
				})
			}
			if (isNews || getsOrder) && !m.isSelf && !slices.Contains(receivers, m.id) {
				receivers = append(receivers, m.id)
			}
		}
	}
	slices.Sort(receivers)
	own := contents{g.disk, g.memory, claims, nil}
	if own.disk.Size == 0 { // a disk of unknown size limits nothing
		own.disk.Free = MaxDiskBytes
	}
	messages := make([]core.Message, len(receivers))
	for i, id := range receivers {
		own.orders = orders[id]
		messages[i] = core.Message{
			Kind: core.MsgReadIndexReply, Group: core.DefaultGroup, From: g.id, To: id, Reject: true,
			Data: own.encode(),
		}
	}
	return messages
}

// Hear keeps the report of another member of the cluster. IsReport must be true of the message.
func (g *Guard) Hear(m *core.Message, now core.Instant) {
	c, heard := decode(m.Data), node{id: m.From}
	if c.disk.isShort || c.disk.Free <= c.disk.usualRoom(c.disk.used)+plentyBytes {
		heard.disk = &c.disk
	}
	if !c.memory.hasPlenty() {
		heard.memory = &c.memory
	}
	if len(c.claims) > 0 {
		heard.claims = make(map[core.GroupID]bool, len(c.claims))
	}
	for _, claim := range c.claims {
		heard.claims[claim.group] = claim.isStalled
	}
	i, isKnown := slices.BinarySearchFunc(g.heard, m.From, func(r report, id core.NodeID) int {
		return cmp.Compare(r.id, id)
	})
	if !isKnown {
		g.heard = slices.Insert(g.heard, i, report{})
	}
	g.heard[i].node, g.heard[i].rounds = heard, reportRounds
	for _, o := range c.orders {
		g.obey(o, now)
	}
}
