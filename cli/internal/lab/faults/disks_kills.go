package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// doomedMachine is the name of the machine that dropOnFullDisk creates and drops.
const doomedMachine = "doomed"

// recordTime is longer than a node takes to record what its logs hold.
const recordTime = 1500 * time.Millisecond

// fullDiskKills kills a node whose log has changed while it had no room for its records. The node
// must start again once there is room.
func fullDiskKills() whole.Part {
	return whole.Part{
		Name: "full-disk-kills", Kind: whole.Fault, Odds: 10, Requires: []string{"full-disks"},
		Needs: []whole.Trait{whole.Kept, whole.DefaultLimits}, // for its machine
		Strikes: []whole.Strike{
			{Name: "kill after a drop on a full disk", Weight: 15, AtRest: true, Begin: dropOnFullDisk},
			{Name: "kill after a snapshot on a full disk", Weight: 5, AtRest: true, Begin: lagOnFullDisk},
		},
	}
}

// dropOnFullDisk creates a machine, fills the disk of one of its nodes, drops it, and kills that
// node.
func dropOnFullDisk(w *whole.World) bool {
	script := filepath.Join(w.Dir, doomedMachine+".lua")
	w.Check(os.WriteFile(script, []byte(rules.Script(1)), 0o600))
	w.Unsettle("create a machine to drop")
	w.AfterHeal(func() { w.Await("drop "+doomedMachine, func() error { return dropDoomed(w) }) })
	_, _ = w.Try("machine create", doomedMachine, "--script", script) // a load may have all room
	g := w.Rest().Find(doomedMachine, directory.Ready)
	if g == nil {
		return true
	}
	w.Pass(recordTime)
	id := holders(w, g)[0]
	fillOf(w, id)()
	_ = dropDoomed(w) // it is repeated after the round
	w.Pass(w.Between(0, recordTime))
	End(w, "kill after a drop on a full disk", rules.Killed, id)
	return true
}

// dropDoomed drops doomedMachine, unless there is none.
func dropDoomed(w *whole.World) error {
	d, err := w.List()
	if err != nil {
		return err
	}
	if d.Find(doomedMachine, directory.Ready) != nil ||
		d.Find(doomedMachine, directory.Creating) != nil {
		_, err = w.Try("machine drop --wait 1s --confirm", doomedMachine, doomedMachine)
	}
	return err
}

// lagOnFullDisk lets a node fall behind, fills its disk once it has a new snapshot, and kills it.
// The snapshot is the leader's if that has compacted its log meanwhile.
func lagOnFullDisk(w *whole.World) bool {
	id := w.Shuffled()[0]
	if !End(w, "fall behind", rules.Silent, id) {
		return false
	}
	w.Pass(w.Between(2*time.Second, 5*time.Second))
	w.Heal()
	disk := w.Host(id).Disk
	disk.AfterSnapshot(fillOf(w, id))
	for end := time.Now().Add(downTime); !disk.IsFilled() && time.Now().Before(end); {
		w.Pass(50 * time.Millisecond)
	}
	w.Pass(w.Between(0, recordTime))
	End(w, "kill after a snapshot on a full disk", rules.Killed, id)
	return true
}

// fillOf returns a function that takes all bytes or all inodes of a node's disk, and all that
// become free, until Heal.
func fillOf(w *whole.World, id core.NodeID) func() {
	disk, what := w.Host(id).Disk, whole.Pick(w, "bytes", "inodes")
	w.Unsettle(fmt.Sprint("another program takes the ", what, " of node ", id))
	w.OnHeal(disk.Release)
	if what == "inodes" {
		return disk.TakeInodes
	}
	return disk.Seize
}
