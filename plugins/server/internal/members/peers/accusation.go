package peers

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// A peer accuses this node if it has accepted an incarnation that the directory has never had.
// Either the directory is an older copy, or the peer runs on a copy, and has met a copy of this
// node elsewhere. The peer is always refused. The first case that applies decides about this node:
//
//  1. Another process answers at the address of the peer. The peer is a copy, and the node goes on.
//  2. The node has served with a majority in this incarnation. It then had all that this majority
//     had committed, and goes on.
//  3. Nothing answers at the address of the peer, so it may be a copy on another host. The node
//     takes no messages for holdTime. A copy stops when it is refused; a member accuses it again.
//  4. The peer is itself older than this node knows it, and a majority is left without the
//     accusers. The node goes on, so that majority decides.
//  5. The node stops, and no later start passes.
//
// The evidence that the disk has lost acknowledged entries comes from a leader, and its members
// drop the messages of this node. So 2 then applies only while the node has a leader, and 4 never.

const (
	// holdTime is longer than the time between two attempts of a peer to connect.
	holdTime = 5 * time.Second
	// disputeLogPause is the time between two lines of the log about the same accuser.
	disputeLogPause = time.Minute
)

// Standing is what a node knows of its place in the cluster. The zero value is that of a node that
// has just started. Its methods may be called from several goroutines.
type Standing struct {
	hasServed atomic.Bool
	hasPeer   atomic.Bool               // it has accepted a node of its own history
	heldUntil atomic.Pointer[time.Time] // nil: it takes messages

	mu       sync.Mutex
	accusers map[core.NodeID]time.Time // that answer at their addresses, and when they last did
	logged   time.Time
	doubted  time.Time // the first call of hasWaited
}

// Observe notes the status of core.DefaultGroup. The caller has given the peers time to connect,
// and one of them has accepted the node.
func (s *Standing) Observe(g core.GroupStatus) {
	if isServing(g) {
		s.hasServed.Store(true)
	}
}

// isServing reports whether a replica has caught up with a majority that is more than itself.
func isServing(g core.GroupStatus) bool {
	return g.Leader != 0 && g.Unready == "" && votersOf(g) > 1
}

// votersOf counts the voters of a group, except some.
func votersOf(g core.GroupStatus, except ...core.NodeID) (n int) {
	for _, m := range g.Members {
		if m.Role == "voter" && !slices.Contains(except, m.ID) {
			n++
		}
	}
	return n
}

// isHeld reports whether the node takes no messages.
func (s *Standing) isHeld() bool {
	until := s.heldUntil.Load()
	if until != nil && time.Now().After(*until) {
		s.heldUntil.CompareAndSwap(until, nil)
		return false
	}
	return until != nil
}

// isOutvoted adds an accuser, and reports whether the recent ones leave no majority.
func (s *Standing) isOutvoted(by core.NodeID, g core.GroupStatus) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accusers == nil {
		s.accusers = map[core.NodeID]time.Time{}
	}
	s.accusers[by] = time.Now()
	var recent []core.NodeID
	for id, at := range s.accusers {
		if time.Since(at) < holdTime {
			recent = append(recent, id)
		}
	}
	return 2*votersOf(g, recent...) <= votersOf(g)
}

// hasWaited reports whether holdTime has passed since its first call.
func (s *Standing) hasWaited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.doubted.IsZero() {
		s.doubted = time.Now()
	}
	return time.Since(s.doubted) >= holdTime
}

// mayLog reports whether a dispute is to be logged now.
func (s *Standing) mayLog() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.logged) < disputeLogPause {
		return false
	}
	s.logged = time.Now()
	return true
}

// forgotten returns the refusal of a peer that accuses this node, and stops the node if the peer is
// to be believed.
func (v *verifier) forgotten(peer core.NodeID, own, is core.PeerIdentity, isAtAddress bool) error {
	if is.HeardDisk != own.Disk || v.Records.Knows(is.HeardRun) {
		return nil
	}
	g, isLost := v.Group(), is.HeardRun == records.LostRun
	switch {
	case v.Standing.hasServed.Load() && (!isLost || isServing(g)):
		return v.dispute(peer, "this node serves with a majority, and goes on")
	case !isAtAddress:
		v.Standing.heldUntil.Store(new(time.Now().Add(holdTime)))
		return v.dispute(peer, "this node waits, because it cannot reach that one at its address")
	case !v.Standing.isOutvoted(peer, g) && !isLost && v.isOlder(peer, is):
		return v.dispute(peer, "this node knows a later state of that one too, and goes on")
	}
	return v.giveUp(peer, own, is)
}

// dispute returns the refusal of an accuser that does not stop this node.
func (v *verifier) dispute(peer core.NodeID, outcome string) error {
	err := fmt.Errorf("%w: node %d knows a state of this node that %s has never had; %s",
		core.ErrSetBack, peer, v.Dir, outcome)
	if v.Standing.mayLog() {
		v.Log.Error("a peer is refused: it runs on a copy of a data directory, or the other nodes run "+
			"on older copies. Stop that peer, not this node, and keep its directory: it may have writes "+
			"that the others lack", "peer", uint64(peer), "err", err)
	}
	return err
}

// giveUp stops this node, because its directory was replaced by an older copy, or a newer copy is
// in use elsewhere.
func (v *verifier) giveUp(peer core.NodeID, own, is core.PeerIdentity) error {
	here := fmt.Sprintf("the newest here before this start is %d", own.Before)
	if own.Before == 0 {
		here = "none is known here"
	}
	err := nodedir.Corrupt(fmt.Errorf("%s was set back to an older copy, or a newer copy is in "+
		"use: node %d has seen its incarnation %d, and %s. %s. Bring the newest copy back; if it is "+
		"lost and other nodes have the data: tidelock rejoin %s. %s", v.Dir, peer, is.HeardRun, here,
		records.LossOfPutBack(v.Dir), quote.Path(v.Dir), records.IfAllAreCopies))
	evidence := core.OlderCopy{Node: v.Records.Identity().Node, Disk: own.Disk, Witness: peer}
	// A copy that was started before may have been accepted, and has then replaced the newest one.
	if is.HeardRun == records.LostRun || is.HeardRun < own.Before {
		evidence.LostEntries = true
		err = records.SetBack(v.Dir, evidence)
	} else if hasLostRuns(own) {
		evidence = core.OlderCopy{}
	}
	err = revoke(v.Records, evidence, err)
	v.End(err)
	return fmt.Errorf("%w: %w", core.ErrSetBack, err) // so that the peer records the evidence too
}
