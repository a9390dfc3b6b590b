package main

// damage breaks the rule that damage to one replica costs that replica only.
var damage = []Mutant{
	{
		Name: "damage: one replica keeps the node from starting",
		File: "core/node/open.go", Parts: "rot",
		Old: "if replica != nil && h.isDamage(g, err) {",
		New: "if replica == nil && h.isDamage(g, err) {",
	}, {
		Name: "damage: a replica is deleted without a majority",
		File: "plugins/server/internal/groups/machines/repair.go", Parts: "rot",
		Old: "\tif reply.Err != nil {",
		New: "\tif false {",
	}, {
		Name: "damage: a replica is fetched again under its old disk id",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Parts: "rot",
		Old: "\tvar first *core.SnapshotMeta\n",
		New: "\tvar first *core.SnapshotMeta\n" +
			"if at, ok := r.recordAt(g.ID); ok { record.Disk = r.records[at].Disk }\n",
	}, {
		Name: "damage: a checkpoint hides that a vote is lost",
		File: "persist/wal/loss.go", Package: "persist/wal",
		Test: "TestLostVoteOutlastsCheckpoints",
		Old:  "g.Last.Index++",
		New:  "_ = g",
	}, {
		Name: "damage: a replica that was deleted on a full disk counts as lost",
		File: "plugins/server/internal/storage/records/written.go", Parts: "writes,full-disk-kills",
		Old: "err := nodedir.Unmark(r.fs, r.dir, g)",
		New: "var err error",
	}, {
		Name:    "damage: an entry that a leader's snapshot replaces counts as lost",
		File:    "plugins/server/internal/storage/records/records.go",
		Package: "plugins/server/internal/storage/records",
		Test:    "TestSnapshotIsAppliedBeforeItIsInstalled",
		Old:     "if applied < g.FirstIndex {",
		New:     "if false {",
	},
}
