package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core/quote"
)

var causeBackupLost = declareCause(cause{
	name: "backup_lost", severity: Warning, subject: subjectBackups,
	page:  "docs/operate/scheduled-backups.md#what-can-go-wrong",
	scope: ofMachine, mergeKey: func(*Finding) string { return "" },
	meaning: "The `--backup` URL lacks a backup that it had, and that was not pruned.",
})

// lostBackups detects a location that lacks a backup which a node has seen there. One node is
// enough, because the others may not have looked in time.
func lostBackups(v *View) []Finding {
	about := slices.DeleteFunc(v.answered(), func(r *Replica) bool {
		b := r.Node.Status.Backup
		return b == nil || b.Lost == "" || r.Group.Role == "removed"
	})
	if len(about) == 0 {
		return nil
	}
	f := finding(Warning, causeBackupLost, about, "%s has lost a backup, so a restore may lack "+
		"earlier states", about[0].Node.Status.Backup.Destination)
	for _, r := range about {
		b := r.Node.Status.Backup
		if !f.hasSeen(quote.Sprintf("%s/%s is gone", b.Destination, b.Lost)) {
			f.saw("%s/%s is gone", b.Destination, b.Lost)
		}
	}
	f.advise(do(actFixService, "mount the volume if one is missing, or put the files back, including "+
		"any that were saved beneath a mount point; the nodes make a new backup by themselves").
		at(f.Nodes...))
	f.adviseIf(when(ifChosen, nil, "the files are gone for good"), do(actFixService, "wait until "+
		"pruning would have deleted them, or restart the nodes with a new --backup URL"))
	return []Finding{f}
}
