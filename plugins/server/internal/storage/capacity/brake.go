package capacity

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

// Brake keeps a node from applying commands that other leaders have admitted, once its memory is
// above Peak. The machines ask it between commands, so it acts within a round. It does not change.
type Brake struct {
	limit int64 // of the memory; zero: unknown
	rest  int64 // the bytes in use beside the machines that know their memory

	// defaultUpTo is the memory up to which the default machine goes on above Peak, because it has
	// the users, and the drops and moves of the other machines.
	defaultUpTo int64

	// isBounded has the groups whose next commands have a bound for this node. nil: all.
	isBounded map[core.GroupID]bool
}

// FirstBrake returns the Brake of a node with this memory limit before its first round.
func FirstBrake(limit int64) Brake {
	return Brake{
		limit: limit, defaultUpTo: SmallDefault.Of(limit), isBounded: map[core.GroupID]bool{},
	}
}

// Allowance implements node.Config.Allowance. Commands are applied singly where several could use
// up the memory: if no bound protects the node from them, or it has no room for growth.
func (b *Brake) Allowance(g core.GroupID, own, all int64) int {
	isExempt := g == core.DefaultGroup && own < b.defaultUpTo
	switch used := all + b.rest; {
	case b.limit == 0:
		return math.MaxInt
	case used > Peak.Of(b.limit) && !isExempt:
		return 0
	case used > Steady.Of(b.limit), b.isBounded != nil && !b.isBounded[g]:
		return 1
	}
	return math.MaxInt
}

// brake returns the Brake of this round.
func (g *Guard) brake(in Reading) Brake {
	b := Brake{limit: in.Limit, rest: max(in.Lasting, in.Current-requests.Of(in.Limit))}
	if !g.memory.hasPlenty() {
		b.isBounded = make(map[core.GroupID]bool, len(g.replicas))
	}
	for _, r := range g.replicas {
		if r.Group == core.DefaultGroup {
			b.defaultUpTo = g.defaultUpTo(r, &b)
		}
		if g.followers[r.Group].gate != nil {
			r.gatedAt = g.round
		}
		isRecent := g.round-r.gatedAt < reportRounds
		if isRecent { // the rest of the leader's log may still be on its way
			r.unboundedTo = r.Last
		}
		r.unboundedTo = min(r.unboundedTo, r.Last) // the log may have lost its end
		if b.isBounded != nil {
			b.isBounded[r.Group] = !isRecent && r.Applied >= r.unboundedTo
		}
	}
	return b
}

// defaultUpTo returns Brake.defaultUpTo. The default machine may stay small. Beside other machines
// it may also grow a little beyond what it held before the node went above Peak.
func (g *Guard) defaultUpTo(r *replica, b *Brake) int64 {
	held, all := r.Held, b.rest
	if r.IsInGo { // its memory is a part of rest
		held = r.memory / (1 + goCopies)
	}
	for _, other := range g.replicas {
		all += other.Held
	}
	if b.limit == 0 || all <= Peak.Of(b.limit) || r.openedAt == g.round {
		g.defaultHeld = held
	}
	upTo := SmallDefault.Of(b.limit)
	if len(g.replicas) > 1 {
		upTo = max(upTo, g.defaultHeld+trial.Of(b.limit))
	}
	return upTo - (held - r.Held)
}
