package faults

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// Without another fault, a node has repairTime to find and to repair damage, and timePerMiB more
// for each MiB of its files. Larger directories than maxMiB would make a seed long.
const (
	repairTime = 40 * time.Second
	timePerMiB = 6 * time.Second
	maxMiB     = 8
)

// damageRunning damages a file of a running node, which may have the only replica of a machine. The
// node must repair it by itself, and then start on its directory.
func (r *rot) damageRunning(w *whole.World) bool {
	id := w.Shuffled()[0]
	h := w.Host(id)
	if h.Disk != nil || w.IsSlow {
		return false // a repair needs room for a snapshot
	}
	d := w.Rest()
	if r.mebibytes(id) > maxMiB {
		return false
	}
	r.begin(fmt.Sprint("damage a file of the running node ", id), "")
	machine, group := core.DefaultMachine, core.DefaultGroup
	for _, g := range d.Groups {
		if slices.Contains(g.Replicas, id) && w.Rand.IntN(2) == 0 {
			machine, group = g.Name, g.ID
		}
	}
	mustFind := r.damageInUse(id, machine, group)
	before := h.Status().Files
	j := w.Judge("checks", "A running node finds and repairs damage to its files, and then starts.")
	after := r.awaitRepair(h, before)
	j.Holds("repairs", after.Checks > before.Checks && len(after.Damaged) == 0,
		"node %d has not checked and repaired its files in time: %+v", id, after)
	j.Holds("reports", !mustFind || after.Repaired > before.Repaired,
		"node %d has not found the damage: %+v", id, after)
	End(w, "end the repaired node", whole.Pick(w, rules.Killed, rules.Stopped), id)
	_, err := datadir.Examine(h.Dir(), nil)
	j.Holds("directories", !errors.Is(err, core.ErrCorrupt), "node %d has left damage: %v", id, err)
	j.Succeeds("starts", startOrRejoin(w, id))
	return true
}

// mebibytes returns the size of the log and the snapshots of a node, now or at its last check.
func (r *rot) mebibytes(id core.NodeID) int64 {
	var bytes int64
	for _, name := range filesOf(r.World, id, "*/*") {
		if info, err := os.Stat(pathOf(r.World, id, name)); err == nil {
			bytes += info.Size()
		}
	}
	return max(bytes, r.Host(id).Status().Files.Bytes) >> 20
}

// damageInUse damages an entry, a snapshot or a small file. It reports whether the damage stays
// until the node finds it; the node may replace other files in its normal work.
func (r *rot) damageInUse(id core.NodeID, machine string, g core.GroupID) (stays bool) {
	w := r.World
	switch snapshots := SnapshotsOf(w, id, g); w.Rand.IntN(4) {
	case 0:
		name := whole.Pick(w, nodedir.IdentityName, nodedir.RunsName, nodedir.ReplicasName,
			nodedir.DigestsName)
		d := whole.Pick(w, Damages...)
		if name == nodedir.IdentityName { // a write of the identity before the repair ends the node
			d = whole.Pick(w, Damages[:2]...)
		}
		w.Note("%s %s", d.Name, name)
		DamageFiles(w, id, d, filesOf(w, id, name)...)
		return name == nodedir.IdentityName
	case 1:
		d := whole.Pick(w, Damages...)
		w.Note("%s the snapshots of %s", d.Name, machine)
		DamageFiles(w, id, d, snapshots...)
		return false
	}
	text := fmt.Sprintf("%016x", w.Rand.Uint64())
	_, err := w.CallOn(id, machine, "no_such_command", text)
	w.Note("flip a bit of an entry of %s, whose result is: %.80v", machine, err)
	w.Pass(3 * time.Second)                                              // all replicas apply it
	if r.store != "pebble" || len(filesOf(w, id, "pebble/*.sst")) == 0 { // it repairs no table
		r.damageEntry(id, text)
	}
	return false
}

// awaitRepair waits for a whole check after a status, and for the repairs. It returns the status.
func (r *rot) awaitRepair(h *whole.Host, before *core.FilesStatus) *core.FilesStatus {
	w, since, most := r.World, time.Now(), int64(0)
	for ; ; w.Pass(time.Second / 2) {
		w.Check(h.Reap())
		s := h.Status().Files
		most = max(most, r.mebibytes(h.ID))
		began := time.Now().Add(-time.Duration(s.AgoMS+s.TookMS+2) * time.Millisecond)
		if s.Checks > before.Checks && began.After(since) && len(s.Damaged) == 0 ||
			time.Since(since) > repairTime+time.Duration(most)*timePerMiB {
			return s
		}
	}
}
