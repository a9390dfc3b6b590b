package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

var causeArchiveLags = declareCause(cause{
	name: "archive_lags", severity: Warning, subject: subjectBackups,
	page:  "docs/operate/backups.md#archive-the-log",
	scope: ofMachine, mergeKey: byNodes,
	meaning: "The archived log is further behind than `--backup` allows.",
})

// archiveSlack is the least time by which an archive that reports no error must be late.
const archiveSlack = 5 * time.Second

// archiveLags detects entries that no node has archived in time. Followers learn late what the
// leader has archived, so the lowest lag counts, among the nodes that have such entries.
func archiveLags(v *View) []Finding {
	archiveOf := func(r *Replica) *core.ArchiveStatus { return r.Node.Status.Backup.Archive }
	nodes := slices.DeleteFunc(v.answered(), func(r *Replica) bool {
		return r.Node.Status.Backup == nil || archiveOf(r) == nil || r.Group.Role == "removed"
	})
	var archived core.Index
	for _, r := range nodes {
		archived = max(archived, archiveOf(r).Index)
	}
	nodes = slices.DeleteFunc(nodes, func(r *Replica) bool { return r.Group.AppliedIndex <= archived })
	if len(nodes) == 0 {
		return nil
	}
	best := slices.MinFunc(nodes, func(a, b *Replica) int {
		return cmp.Compare(archiveOf(a).LagMS, archiveOf(b).LagMS)
	})
	lag := time.Duration(archiveOf(best).LagMS) * time.Millisecond
	allowed := time.Duration(archiveOf(best).MaxLagMS) * time.Millisecond
	if lag <= allowed || archiveOf(best).Error == "" && lag <= allowed+max(allowed, archiveSlack) {
		return nil
	}
	f := finding(Warning, causeArchiveLags, nodes, "the archived log is behind")
	f.saw("writes of the last %v are not in %s; the limit is %v", lag.Round(time.Second),
		best.Node.Status.Backup.Destination, allowed)
	for _, r := range nodes {
		if err := archiveOf(r).Error; err != "" && !f.hasSeen(quote.Sprintf("%s", err)) {
			f.saw("%s", err)
		}
	}
	f.advise(do(actFixService, "check the destination, its speed and the credentials on each host; "+
		"the nodes then catch up, or make a new backup").at(f.Nodes...))
	return []Finding{f}
}

var causeNotRestored = declareCause(cause{
	name: "machines_not_restored", severity: Warning, subject: subjectBackups,
	page:    "docs/operate/backups.md#machines-that-are-not-restored-yet",
	meaning: "The cluster was restored from a backup, and still lacks named machines that it had.",
})

// maxUnrestored is the length at which a node cuts core.NodeStatus.Unrestored.
const maxUnrestored = 64

// notRestored detects the machines that tidelock restore has left for machine restore.
func notRestored(v *View) []Finding {
	var about []*Replica
	var missing []string
	atLeast := ""
	for _, r := range v.answered() {
		names := slices.DeleteFunc(slices.Clone(r.Node.Status.Unrestored), func(name string) bool {
			return v.machine(name) != nil
		})
		if len(names) > 0 {
			about, missing = append(about, r), append(missing, names...)
			if len(r.Node.Status.Unrestored) >= maxUnrestored {
				atLeast = "at least "
			}
		}
	}
	if about == nil {
		return nil
	}
	slices.Sort(missing)
	f := finding(Warning, causeNotRestored, about, "the restored cluster lacks %s%s", atLeast,
		machineNames(slices.Compact(missing)))
	f.saw("backups of this cluster lack them too, so keep those of the old cluster")
	command := "the tidelock machine restore command that tidelock restore has printed"
	isRecorded := func(g *directory.Group) bool { return g.History.From != 0 }
	if v.census != nil && slices.ContainsFunc(v.census.Directory.Unrestored, isRecorded) {
		command = "tidelock machine restore --all with only the file or URL that tidelock restore " +
			"had, because the cluster has recorded the moment"
	}
	f.advise(do(actRestore, "run %s; to do without a machine, run tidelock machine drop NAME "+
		"--unrestored --confirm NAME", command))
	return []Finding{f}
}
