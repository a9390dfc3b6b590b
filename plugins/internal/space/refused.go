package space

import (
	"maps"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// A bound refuses a call when it runs, so Admit does not see that. The Keeper asks the machines
// instead, for the status, and to give a machine more than its share of a disk.

// refusedCall is the growth that a bound has refused in a round.
type refusedCall struct {
	round int
	bytes int64
}

// noteRefusedCalls keeps the largest refusal of each machine in the last refusalRounds.
func (k *Keeper) noteRefusedCalls(uses []engine.DiskUse) {
	k.mu.Lock()
	maps.DeleteFunc(k.refused, func(_ core.GroupID, r refusedCall) bool {
		return k.round-r.round > refusalRounds
	})
	k.mu.Unlock()
	for _, u := range uses {
		m := k.config.Machine(u.Group)
		if m.Growing == nil || m.Refuser == nil {
			continue
		}
		if n := m.Refuser.TakeRefusedGrowth(); n > 0 && n >= k.refusedGrowth(u.Group) {
			k.mu.Lock()
			k.refused[u.Group] = refusedCall{k.round, n}
			k.mu.Unlock()
		}
	}
}

// refusedGrowth returns the growth that a bound has recently refused to a machine, or zero.
func (k *Keeper) refusedGrowth(g core.GroupID) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.refused[g].bytes
}
