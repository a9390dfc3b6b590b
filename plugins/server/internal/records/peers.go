package records

import (
	"maps"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// PeerIdentity returns what this node tells a peer of itself, and of that peer.
func (r *Records) PeerIdentity(to core.NodeID) core.PeerIdentity {
	r.mu.Lock()
	defer r.mu.Unlock()
	heard := r.runs.Heard[to]
	return core.PeerIdentity{
		History: r.owner.History.ID, After: r.owner.After, Disk: r.owner.Disk, Run: r.runs.Last,
		Before: r.runs.Before, HeardDisk: heard.Disk, HeardRun: heard.Run,
		Machine: core.MachineIDOf(r.machine),
	}
}

// Hear records the newest incarnation of a peer.
func (r *Records) Hear(peer core.NodeID, run nodedir.PeerRun) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.runs
	if next.Heard = maps.Clone(next.Heard); next.Heard == nil {
		next.Heard = map[core.NodeID]nodedir.PeerRun{}
	}
	next.Heard[peer] = run
	err := r.save(next)
	if vfs.IsFull(err) {
		// Refusing the peer would do more harm. The next write of the file includes its
		// incarnation.
		r.runs, err = next, nil
	}
	r.heard.Store(new(r.runs.Heard))
	return err
}

// Heard returns the newest incarnation of a peer, or zero. It does not block.
func (r *Records) Heard(peer core.NodeID) nodedir.PeerRun { return (*r.heard.Load())[peer] }

// Revoke removes this incarnation from the file, once a peer has shown that the directory is an
// older copy. Its number is above the one that the peer knows, so the next start would pass.
func (r *Records) Revoke() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isRevoked = true
	return r.save(r.runs)
}

// HasHeardPeers reports whether any incarnation has accepted a peer.
func (r *Records) HasHeardPeers() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.runs.Heard) > 0
}
