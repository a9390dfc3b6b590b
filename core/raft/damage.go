package raft

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
)

// MarkDamaged reports that the disk cannot return the entry at i. Snapshotted then compacts the log
// up to the first snapshot after that entry, whatever followers still need.
func (r *Raft) MarkDamaged(i core.Index) { r.damaged = max(r.damaged, min(i, r.log.last.Index)) }

// LastDamaged returns the last entry that is known to be damaged and is still in the log, or zero.
func (r *Raft) LastDamaged() core.Index {
	if r.damaged <= r.log.start.Index {
		return 0
	}
	return r.damaged
}

// failToSend handles an error of reading the log for a peer. With Config.OutlivesDamage, damage to
// applied entries does not stop this replica, because the machine has their effect. The peer then
// gets only heartbeats until the log is compacted, and a snapshot afterwards.
func (p *peer) failToSend(r *Raft, doing string, err error) {
	if !r.config.OutlivesDamage || !errors.Is(err, core.ErrCorrupt) || p.next > r.applied {
		r.fail(doing, err)
		return
	}
	p.startProbing(p.next)
	p.unreadable = p.next
	r.MarkDamaged(p.next)
}

// awaitsRepair reports whether the entries that a peer needs next cannot be read.
func (p *peer) awaitsRepair(r *Raft) bool {
	return p.next == p.unreadable && p.next > r.log.start.Index
}
