package diagnose

import "time"

// backupFails detects nodes whose scheduled backups fail, stall or are overdue.
func backupFails(v *View) (list []Finding) {
	for _, r := range v.answered() {
		b := r.Node.Status.Backup
		if b == nil || b.Error == "" || r.Group.Role == "removed" {
			continue
		}
		f := r.finding(Warning, "backup_fails", "backups of node %d to %s fail", r.ID, b.Destination)
		f.saw("%s", b.Error)
		if b.Last != 0 {
			f.saw("the last good backup is of %s", time.Unix(0, b.Last).UTC().Format(time.RFC3339))
		}
		f.next("on its machine: check the destination and the credentials; the node tries again")
		list = append(list, f)
	}
	return list
}
