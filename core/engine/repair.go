package engine

import "github.com/tidelock-raft/tidelock/core"

// maxRepairDoublings limits how often the pause between two attempts of a repair is doubled.
const maxRepairDoublings = 4

// repair is the replacement of a damaged snapshot, or of damaged entries (see raft.Damage),
// by a new snapshot of the state in memory.
type repair struct {
	snapshot core.Index // a snapshot that is damaged; it matters while it is the newest
	attempts int
	pause    int // ticks until the next attempt
}

// report handles an event Damaged.
func (r *repair) report(g *group, d Damaged, at moment) {
	if d.IsEntry {
		g.raft.MarkDamaged(d.Index)
		return
	}
	g.replaceSnapshot(d.Index, at)
	if d.Index == g.raft.Snapshot().Index {
		r.snapshot = d.Index
	}
}

// tick continues a repair. Entries before an intact snapshot are removed at once. Anything
// else needs a snapshot at a new checkpoint, which a follower requests from its leader. Attempts
// are repeated, because the request may be lost, and the snapshot may fail or get no verdict.
func (r *repair) tick(g *group, at moment, out *Effects) {
	entry := g.raft.LastDamaged()
	if entry == 0 && r.snapshot == 0 {
		r.attempts, r.pause = 0, 0
		return
	}
	snapshot := g.raft.Snapshot()
	if r.snapshot != snapshot.Index {
		r.snapshot = 0
	}
	if entry != 0 && entry < snapshot.Index {
		_ = g.raft.Snapshotted(*snapshot, snapshot.Index) // refused while the snapshot is being restored
		return
	}
	r.pause--
	if entry == 0 && r.snapshot == 0 || r.pause > 0 || g.saving.at != 0 || !g.stateTrusted() ||
		g.raft.Leader() == 0 {
		return
	}
	r.pause = g.config.DigestTicks << min(r.attempts, maxRepairDoublings)
	r.attempts++
	g.saving.wanted = true
	if !g.leads() {
		g.send(out, core.Message{
			Kind: core.MsgResync, To: g.raft.Leader(), Log: core.Position{Index: onlyCheckpoint},
		})
	} else if g.raft.Backlog().Uncommitted == 0 || g.lastHandedOut >= g.marked { // else one is waiting
		g.mark(at)
	}
}
