package space

import (
	"context"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// Follower is what WatchStalls needs of a *node.Node.
type Follower interface {
	Status() core.NodeStatus
	StatusOf(core.GroupID) core.NodeStatus
	RedirectReads([]core.GroupID)
}

// LeaderIfStalled returns the leader of a group if the replica of this node is stalled, and else
// zero. It does not block.
func (k *Keeper) LeaderIfStalled(g core.GroupID) core.NodeID {
	if leaders := k.stalled.Load(); leaders != nil {
		return (*leaders)[g]
	}
	return 0
}

// WatchStalls keeps LeaderIfStalled up to date until ctx ends. It goes on while Run waits for a
// disk that hangs.
func (k *Keeper) WatchStalls(ctx context.Context, n Follower) {
	everyPeriod(ctx, func() { k.FindStalls(n) })
}

// FindStalls is one round of WatchStalls.
func (k *Keeper) FindStalls(n Follower) {
	k.mu.Lock()
	mayStall := k.guard.MayStall()
	k.mu.Unlock()
	if !mayStall && !capacity.IsWaiting(n.StatusOf(core.DefaultGroup).Disk) {
		return
	}
	status := n.Status()
	k.mu.Lock()
	leaders := k.guard.Stalled(&status)
	k.mu.Unlock()
	if len(leaders) == 0 {
		k.stalled.Store(nil)
		return
	}
	k.stalled.Store(&leaders)
	n.RedirectReads(slices.Sorted(maps.Keys(leaders))) // those that arrived before the stall
}
