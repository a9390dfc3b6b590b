package diagnose

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

var causeBackupFails = declareCause(cause{
	name: "backup_fails", severity: Warning, subject: subjectBackups,
	page:  "docs/operate/backups.md#schedule-backups",
	scope: ofMachine, mergeKey: byNodes,
	meaning: "Scheduled backups fail.",
})

// backupFails detects nodes whose scheduled backups fail, stall or are overdue, with one finding
// for those that have the same destination. A node that is not ready cannot make any, and another
// finding says why; it is left out while others make them.
func backupFails(v *View) (list []Finding) {
	var groups [][]*Replica
	for _, r := range v.answered() {
		b := r.Node.Status.Backup
		if b == nil || b.Error == "" || r.Group.Role == "removed" {
			continue
		}
		if r.isAway() && slices.ContainsFunc(v.answered(), func(o *Replica) bool {
			other := o.Node.Status.Backup
			return other != nil && other.Error == "" && other.Destination == b.Destination
		}) {
			continue
		}
		at := slices.IndexFunc(groups, func(g []*Replica) bool {
			return g[0].Node.Status.Backup.Destination == b.Destination && g[0].isAway() == r.isAway()
		})
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], r)
	}
	for _, g := range groups {
		list = append(list, failedBackups(g))
	}
	return list
}

// isAway reports whether a replica is not in touch with a leader.
func (r *Replica) isAway() bool { return r.Group.Leader == 0 || r.Group.Unready != "" }

// failedBackups returns the finding about nodes whose backups to one destination fail.
func failedBackups(about []*Replica) Finding {
	f := finding(Warning, causeBackupFails, about, "backups of %s to %s fail", names(about),
		about[0].Node.Status.Backup.Destination)
	var last int64
	for _, r := range about {
		b := r.Node.Status.Backup
		last = max(last, b.Last)
		if !f.hasSeen(quote.Sprintf("%s", b.Error)) {
			f.saw("%s", b.Error)
		}
	}
	if last != 0 {
		f.saw("the last good backup is from %s", time.Unix(0, last).UTC().Format(time.RFC3339))
	}
	if about[0].isAway() {
		f.advise(do(actSeeOthers, "see the other findings: a node makes backups only while it is in "+
			"touch with a leader"))
	} else {
		f.advise(do(actFixService, "check the destination and the credentials on each host; the nodes "+
			"try again").at(f.Nodes...))
	}
	return f
}

func (f *Finding) hasSeen(evidence string) bool { return slices.Contains(f.Evidence, evidence) }

// mergeBackups moves the machines of each backup_fails in others to the one in own that has the
// same nodes and the same error. It returns the rest of others.
func mergeBackups(own, others []Finding) []Finding {
	for i := range own {
		to := &own[i]
		if to.Cause != causeBackupFails.name {
			continue
		}
		others = slices.DeleteFunc(others, func(f Finding) bool {
			isSame := f.Cause == to.Cause && to.hasSeen(f.Evidence[0]) &&
				!slices.ContainsFunc(f.Nodes, func(id core.NodeID) bool {
					return !slices.Contains(to.Nodes, id)
				})
			for k := 0; isSame && k < len(f.Machines); k++ {
				to.include(f.Machines[k], nil)
			}
			return isSame
		})
		if len(to.Machines) > 0 {
			to.Text += quote.Sprintf(", also for %s", machineNames(to.Machines))
		}
	}
	return others
}

var causeBackupShared = declareCause(cause{
	name: "backup_url_shared", severity: Warning, subject: subjectBackups,
	page: "docs/operate/backups.md#one-url-one-cluster",
	meaning: "Another cluster has saved to the `--backup` URL, so a restore would refuse to choose " +
		"between the two.",
})

// sharedBackups detects a destination of backups at which a restore needs a choice of the user.
func sharedBackups(v *View) []Finding {
	for _, r := range v.answered() {
		b := r.Node.Status.Backup
		if b == nil || b.Conflict == "" {
			continue
		}
		f := finding(Warning, causeBackupShared, nil, "another cluster has saved to %s, so a restore "+
			"from there needs the URL of a file", b.Destination)
		f.saw("%s", b.Conflict)
		f.advise(
			look("tidelock restore URL --plan").saying("list the histories at the --backup URL"),
			do(actFixService, "restart the nodes of the cluster that you keep with a new --backup URL, "+
				"and keep the old files").stopping())
		return []Finding{f}
	}
	return nil
}

var causeBackupMissing = declareCause(cause{
	name: "backup_missing", severity: Warning, subject: subjectBackups,
	page:    "docs/operate/backups.md#schedule-backups",
	scope:   ofMachine,
	meaning: "Some nodes have `--backup`, but no running replica of a machine has.",
})

// missingBackups detects machines that no node saves, although some node has scheduled backups.
// Only a node with a replica saves a machine.
func missingBackups(v *View) []Finding {
	members := v.answeringMembers()
	saves := func(r *Replica) bool { return r.Node.Status.Backup != nil }
	at := slices.IndexFunc(members, saves)
	if at < 0 {
		return nil
	}
	f := finding(Warning, causeBackupMissing, nil, "")
	var lacking []*Replica
	for _, r := range members {
		var unsaved []string
		for _, m := range v.machines {
			savesIt := func(o *Replica) bool { return saves(o) && isHolder(m.group, o.ID) }
			if isHolder(m.group, r.ID) && !slices.ContainsFunc(members, savesIt) {
				f.include(m.group.Name, []core.NodeID{r.ID})
				unsaved = append(unsaved, m.group.Name)
			}
		}
		if unsaved != nil {
			f.saw("node %d has replicas of %s: no backup is made", r.ID, machineNames(unsaved))
			lacking = append(lacking, r)
		}
	}
	if lacking == nil {
		return nil
	}
	f.Text = lack(lacking) + " --backup, and no other node that answers can save their machines"
	f.advise(do(actReconfigure, "restart these nodes with the --backup of node %d",
		members[at].ID).at(f.Nodes...))
	return []Finding{f}
}
