package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

func lostDisks() whole.Part {
	return whole.Part{
		Name: "lost-disks", Kind: whole.Fault, Odds: 50, Needs: []whole.Trait{whole.SameMachines},
		Strikes: []whole.Strike{{Name: "lose a disk", Weight: 4, AtRest: true, Begin: loseDisk}},
	}
}

// loseDisk starts a node again on an empty directory.
func loseDisk(w *whole.World) bool {
	id, ok := expendable(w)
	if !ok {
		return false
	}
	w.Unsettle("lose a disk")
	End(w, "lose a disk", rules.Killed, id)
	w.Host(id).LoseDisk()
	w.Pass(w.Between(0, 2*time.Second))
	Restart(w, id)
	return true
}

func fullDisks() whole.Part {
	return whole.Part{
		Name: "full-disks", Kind: whole.Fault, Odds: 40, Requires: []string{"small-disks"},
		Strikes: []whole.Strike{{Name: "other programs fill disks", Weight: 5, Begin: fillDisks}},
	}
}

// fillDisks lets other programs take the space of one, most or all disks: all but a little, all
// that is free, or also all that becomes free. Or they take the inodes.
func fillDisks(w *whole.World) bool {
	ids := w.Shuffled()
	ids = ids[:whole.Pick(w, one, one, majority, everyone)(len(ids))]
	how := whole.Pick(w, "almost", "once", "for good", "with files")
	w.Unsettle(fmt.Sprint("other programs fill the disks of ", ids, " ", how))
	for _, id := range ids {
		switch h := w.Host(id); {
		case isNew(w, id):
		case how == "for good":
			h.Disk.Seize()
		case how == "with files":
			h.Disk.TakeInodes()
		case h.Node == nil: // the volume is that of an earlier process
		case how == "once":
			h.Volume.Fill(0)
		default:
			h.Volume.Fill(h.Disk.Size / 16) // half of the reserve
		}
		w.OnHeal(w.Host(id).Disk.Release)
	}
	return true
}

// isNew reports whether a node has yet to store its cluster's history, without which it exits.
func isNew(w *whole.World, id core.NodeID) bool {
	g, isRunning := w.Replica(id, core.DefaultMachine)
	return isRunning && g.LastIndex == 0
}

func brokenBackups() whole.Part {
	return whole.Part{
		Name: "broken-backups", Kind: whole.Fault, Odds: 20, Requires: []string{"scheduled-backups"},
		Strikes: []whole.Strike{{Name: "break the backups", Weight: 1, Begin: breakBackups}},
	}
}

// breakBackups replaces the directory of scheduled backups by a file.
func breakBackups(w *whole.World) bool {
	if w.Truth.BackupsFail {
		return false
	}
	w.Truth.BackupsFail = true
	w.Tell("break the backups")
	w.Pass(0)
	dir := filepath.Join(w.BackupDir, w.Name())
	w.Check(os.Rename(dir, dir+".away"))
	w.Check(os.WriteFile(dir, nil, 0o600))
	w.OnHeal(func() { RepairBackups(w) })
	return true
}

// RepairBackups puts the directory of scheduled backups back, if it is away.
func RepairBackups(w *whole.World) {
	dir := filepath.Join(w.BackupDir, w.Name())
	if _, err := os.Stat(dir + ".away"); w.BackupDir != "" && err == nil {
		w.Truth.BackupsFail = false
		w.Check(os.Remove(dir))
		w.Check(os.Rename(dir+".away", dir))
	}
}
