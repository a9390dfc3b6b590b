package main

// backups breaks the backup and the restore of all machines.
var backups = []Mutant{
	{
		Name: "backups: a machine that cannot be saved is left out silently",
		File: "cli/internal/cmd/cluster/snapshot/all.go", Parts: "whole-backups", Rule: "cluster backups",
		Old: "if cause != nil && !c.options.partial {",
		New: "if cause != nil && c.options.partial {",
	}, {
		Name: "backups: machines are restored with the default number of replicas",
		File: "cli/internal/cmd/machine/restoreall.go", Parts: "whole-backups", Rule: "cluster backups",
		Old: "Replicas: min(m.Replicas, cmp.Or(r.maxReplicas, m.Replicas))",
		New: "Replicas: r.maxReplicas",
	}, {
		Name: "backups: a restore ignores drops after the backup of the default machine",
		File: "cli/internal/recovery/backupurl/cluster.go", Package: wholeNodes,
		Test: "TestScheduledBackupsKnowOfLaterDropsAndCreations",
		Old:  "err == nil && later.Index > d.Index {",
		New:  "err == nil && !d.IsEnabled() {",
	}, {
		Name: "backups: a restore takes an earlier machine of the same name",
		File: "cli/internal/recovery/backupurl/locate.go", Package: wholeNodes,
		Test: "TestScheduledBackupsKnowOfLaterDropsAndCreations",
		Old:  "{ return !isOf(b.Name, history) })",
		New:  "{ return !b.Verified })",
	}, {
		Name: "backups: a restore beside waiting nodes prints OK without the named machines",
		File: "cli/internal/cmd/restore/online.go", Package: wholeNodes,
		Test: "TestRestoreBesideWaitingNodes",
		Old:  "d.Awaited(m.Name) != nil || !rec.IsListed",
		New:  "d.Awaited(m.Name) != nil && !rec.IsListed",
	}, {
		Name: "backups: restores on several hosts do not exclude each other",
		File: "plugins/server/internal/members/discovery/restore.go", Package: wholeNodes,
		Test: "TestRestoreBesideWaitingNodes",
		Old:  "{ return n != own && n.IsRestoring })",
		New:  "{ return false })",
	}, {
		Name: "backups: the first backup of a machine waits for a round",
		File: "persist/archive/machines.go", Package: wholeNodes,
		Test: "TestLogOfANewMachineGetsItsBackupAtOnce",
		Old:  "case <-s.archivers.begun:\n\t\t\ts.tend(held())",
		New:  "case <-s.archivers.begun:",
	},
}
