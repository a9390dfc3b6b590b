package space

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// stallRounds is how long a replica stays stalled after a message has found no room.
const stallRounds = 5

// Follower is what WatchStalls needs of a *node.Node.
type Follower interface {
	Status() core.NodeStatus
	StatusOf(core.GroupID) core.NodeStatus
	RedirectReads([]core.GroupID)
}

// stalls holds the stalled replicas. A replica is stalled from when the node has no room for what
// its leader sends, until it has caught up. Meanwhile the node passes its requests on. A replica
// that leads or knows no leader is never stalled, since no other could serve them.
type stalls struct {
	leaders atomic.Pointer[map[core.GroupID]core.NodeID] // of the stalled replicas; nil: none

	heartbeat time.Duration // Config.Heartbeat

	mu       sync.Mutex
	declined map[core.GroupID]heard[string] // what a message has lacked; see core.GroupStatus.Stalled
	gates    map[core.GroupID]*gate
	claims   map[core.NodeID]heard[[]claim] // of the other nodes
	contacts map[core.GroupID]*contact
}

// decline records that a message of a group has found no room.
func (s *stalls) decline(g core.GroupID, lack string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.declined[g] = heard[string]{lack, stallRounds}
}

// age returns the groups whose messages have recently found no room, or may not pass their gate.
func (s *stalls) age() map[core.GroupID]*string {
	groups := age(&s.mu, s.declined)
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, g := range s.gates {
		if g.to != math.MaxUint64 {
			groups[id] = nil
		}
	}
	return groups
}

// isActive reports whether a replica of this node or another has a gate.
func (s *stalls) isActive() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.gates)+len(s.claims) > 0
}

// isAnyHeld reports whether another node has no room for the state of a group.
func (s *stalls) isAnyHeld(id core.GroupID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.claims {
		if slices.Contains(h.room, claim{id, true}) {
			return true
		}
	}
	return false
}

// lack returns core.GroupStatus.Stalled.
func (s *stalls) lack(id core.GroupID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.gates[id]; g != nil && g.lack != "" {
		return g.lack
	}
	return s.declined[id].room
}

// LeaderIfStalled returns the leader of a group if the replica of this node is stalled, and else
// zero. It does not block.
func (k *Keeper) LeaderIfStalled(g core.GroupID) core.NodeID {
	if leaders := k.stalls.leaders.Load(); leaders != nil {
		return (*leaders)[g]
	}
	return 0
}

// WatchStalls keeps LeaderIfStalled up to date until ctx ends.
func (k *Keeper) WatchStalls(ctx context.Context, n Follower) {
	ticker := time.NewTicker(Period)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			k.FindStalls(n)
		}
	}
}

// FindStalls is one round of WatchStalls.
func (k *Keeper) FindStalls(n Follower) {
	declined, isLow := k.stalls.age(), k.isBelowReserve()
	if len(declined) == 0 && !isLow && k.stalls.leaders.Load() == nil &&
		!isWaiting(n.StatusOf(core.DefaultGroup).Disk) {
		return
	}
	status, leaders := n.Status(), map[core.GroupID]core.NodeID{}
	for i := range status.Groups {
		g := &status.Groups[i]
		_, wasDeclined := declined[g.Group]
		isBehind := g.KnownIndex > g.AppliedIndex
		switch {
		case g.Leader == 0 || g.Leader == status.Node || g.Role == "removed":
		case g.Group == core.DefaultGroup && g.FeatureLevel < core.LevelRelayedDefault:
		case wasDeclined, isWaiting(status.Disk),
			isBehind && (isLow || k.LeaderIfStalled(g.Group) != 0):
			leaders[g.Group] = g.Leader
		}
	}
	if len(leaders) == 0 {
		k.stalls.leaders.Store(nil)
		return
	}
	k.stalls.leaders.Store(&leaders)
	n.RedirectReads(slices.Sorted(maps.Keys(leaders))) // those that arrived before the stall
}

// isWaiting reports whether a write of the log waits for space, or hangs.
func isWaiting(d *core.DiskStatus) bool { return d != nil && d.State != core.DiskOK }

// isBelowReserve reports whether the free space of this node is less than its reserve.
func (k *Keeper) isBelowReserve() bool {
	v := k.view.Load()
	return v != nil && v.rooms[v.self] != nil && v.rooms[v.self].free < v.rooms[v.self].reserve
}
