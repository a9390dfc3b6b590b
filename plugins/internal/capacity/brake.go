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
	inGo  int64 // the part of rest that the default machine is taken to hold, if that is in Go

	// isBounded has the groups whose next commands have a bound for this node. nil: all.
	isBounded map[core.GroupID]bool
}

// FirstBrake returns the Brake of a node with this memory limit before its first round.
func FirstBrake(limit int64) Brake {
	return Brake{limit: limit, isBounded: map[core.GroupID]bool{}}
}

// Allowance implements node.Config.Allowance. Commands are applied singly where several could use
// up the memory: if no bound protects the node from them, or it has no room for growth.
func (b *Brake) Allowance(g core.GroupID, own, all int64) int {
	isSmallDefault := g == core.DefaultGroup && own+b.inGo <= SmallDefault.Of(b.limit)
	switch used := all + b.rest; {
	case b.limit == 0:
		return math.MaxInt
	case used > Peak.Of(b.limit) && !isSmallDefault:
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
		if r.Group == core.DefaultGroup && r.IsInGo {
			b.inGo = r.memory / (1 + goCopies)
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
