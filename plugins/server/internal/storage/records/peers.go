package records

import (
	"maps"
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// LostRun is the core.PeerIdentity.HeardRun for a disk that has lost acknowledged entries. No node
// has that number, so a node of any version since 0.2 stops when it reads it.
const LostRun = math.MaxUint32

// PeerIdentity returns what this node tells a peer of itself, and of that peer.
func (r *Records) PeerIdentity(to core.NodeID) core.PeerIdentity {
	r.mu.Lock()
	defer r.mu.Unlock()
	heard := r.runs.Heard[to]
	is := core.PeerIdentity{
		History: r.owner.History.ID, After: r.owner.After, Disk: r.owner.Disk, Run: r.run,
		Before: r.runs.Before, HeardDisk: heard.Disk, HeardRun: heard.Newest(),
		Machine: core.MachineIDOf(r.machine),
	}
	if heard.Older.LostEntries {
		is.HeardRun = LostRun
	} else if former := r.former[to]; former != 0 && heard.Older.Node == 0 {
		is.HeardRun = former
	}
	return is
}

// Progress returns the newest incarnation number that is durable.
func (r *Records) Progress() uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isRevoked {
		return r.run
	}
	return r.runs.Last
}

// Knows reports whether the directory may have had an incarnation number: before this start, or
// since.
func (r *Records) Knows(number uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs.HasHad(number)
}

// Hear records the newest incarnation of a peer. It keeps the evidence that the same disk has lost
// entries. Until the peer reports its progress, it is still told the number that was known before:
// a copy that was started twice passes here, and only the peer can see that it lacks that number.
func (r *Records) Hear(peer core.NodeID, run nodedir.PeerRun) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch known := r.runs.Heard[peer]; {
	case known.Disk != run.Disk:
		delete(r.former, peer)
	case known.Older.LostEntries:
		run.Older = known.Older
	case r.former[peer] == 0:
		r.former[peer] = known.Newest()
	}
	return r.saveHeard(peer, run)
}

// HearProgress notes the number that the accepted incarnation of a peer has reached. The next call
// of NoteApplied makes it durable. A copy that was refused meanwhile has not replaced that peer.
func (r *Records) HearProgress(peer core.NodeID, now nodedir.PeerRun) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.runs.Heard[peer]
	if known.Disk != now.Disk || known.Run != now.Run || known.Older.LostEntries {
		return
	}
	delete(r.former, peer)
	now.Reached = max(now.Reached, known.Reached)
	if now != known {
		r.runs, r.isUnsaved = r.withHeard(peer, now), true
		r.heard.Store(new(r.runs.Heard))
	}
}

// Accuse records that a peer is an older copy, and reports whether that is new. It ignores evidence
// about another disk than the one that was accepted last.
func (r *Records) Accuse(c core.OlderCopy) (isNew bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.runs.Heard[c.Node]
	if c.Disk == 0 || known.Disk != c.Disk || known.Older.LostEntries || known.Older == c {
		return false, nil
	}
	known.Older = c
	if err = r.saveHeard(c.Node, known); err != nil {
		r.runs, r.isUnsaved = r.withHeard(c.Node, known), true
		r.heard.Store(new(r.runs.Heard))
	}
	return true, err
}

// withHeard returns the incarnations with another record of a peer. The caller holds mu.
func (r *Records) withHeard(peer core.NodeID, run nodedir.PeerRun) nodedir.Runs {
	next := r.runs
	next.Heard = map[core.NodeID]nodedir.PeerRun{}
	maps.Copy(next.Heard, r.runs.Heard)
	next.Heard[peer] = run
	return next
}

// saveHeard writes the record of a peer. The caller holds mu.
func (r *Records) saveHeard(peer core.NodeID, run nodedir.PeerRun) error {
	next := r.withHeard(peer, run)
	err := r.save(next)
	if vfs.IsFull(err) {
		// Refusing the peer would do more harm. The next write of the file includes its record.
		r.runs, r.isUnsaved, err = next, true, nil
		keepHeard(r) // extend tries again, and reports a failure
	}
	r.heard.Store(new(r.runs.Heard))
	return err
}

// allocateHeard takes the space for keepHeard, once there are peers. It returns only errors for
// which IsFatal holds, because the next call tries again. The caller holds mu.
func allocateHeard(r *Records) error {
	if len(r.runs.Heard) == 0 {
		return nil
	}
	if err := nodedir.AllocateHeard(r.fs, r.dir); IsFatal(err) {
		return err
	}
	return nil
}

// keepHeard reports whether the records of the peers are durable after a failed save. It writes
// them where that needs no free space. The caller holds mu.
func keepHeard(r *Records) bool {
	return !r.isUnsaved ||
		r.held.check() == nil && nodedir.WriteHeard(r.fs, r.dir, r.runs.Heard) == nil
}

// Heard returns the newest incarnation of each peer, which the caller must not change. It does not
// block.
func (r *Records) Heard() map[core.NodeID]nodedir.PeerRun { return *r.heard.Load() }

// Revoke records the evidence that this directory is an older copy, so that no later start passes.
// The evidence is zero if only the record of incarnations was lost.
//
// Unless peers have accepted this incarnation, Revoke also removes it from the file: its number is
// above the one that the peer knows, so a start that ignores the evidence would pass.
func (r *Records) Revoke(c core.OlderCopy) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !c.LostEntries {
		r.isRevoked = true
	}
	if !r.runs.Older.LostEntries {
		r.runs.Older = c
	}
	return r.save(r.runs)
}

// HasHeardPeers reports whether any incarnation has accepted a peer.
func (r *Records) HasHeardPeers() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.runs.Heard) > 0
}
