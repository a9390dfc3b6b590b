package diagnose

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core/quote"
)

var causeBackupLost = declareCause(cause{
	name: "backup_lost", severity: Warning, subject: subjectBackups,
	page:  "docs/operate/backups.md#schedule-backups",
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
		return unsharedBackups(v)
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

// listingTime is twice the longest pause between two listings of a node's backups.
const listingTime = 10 * time.Minute

// unsharedBackups detects a host that has never had the volume, and so misses no backup. It makes
// its own: two nodes then report different backups of one period, long after both have listed them.
func unsharedBackups(v *View) []Finding {
	settled := slices.DeleteFunc(v.answeringMembers(), func(r *Replica) bool {
		b := r.Node.Status.Backup
		isWorking := b != nil && b.Error == "" && b.Last != 0 && b.EveryMS > 0 && !r.isAway()
		return !isWorking || r.Node.Status.Time-b.Last < int64(listingTime)
	})
	for i := 1; i < len(settled); i++ {
		a, b := settled[0].Node.Status.Backup, settled[i].Node.Status.Backup
		isOnePeriod := a.Last/1e6/a.EveryMS == b.Last/1e6/a.EveryMS
		if a.Destination != b.Destination || a.Name == b.Name || !isOnePeriod {
			continue
		}
		f := finding(Warning, causeBackupLost, settled, "the nodes see different backups at %s",
			a.Destination)
		for _, r := range settled {
			f.saw("node %d: the last backup is %s", r.ID, r.Node.Status.Backup.Name)
		}
		f.advise(do(actFixService, "mount the same volume on each host").at(f.Nodes...))
		return []Finding{f}
	}
	return nil
}
