package main

// settings breaks the upgrade of machines, their size limits and their numbers of replicas.
var settings = []Mutant{
	{
		Name: "settings: a new machine takes the newest level of its node",
		File: "core/raft/places.go", Package: "core/engine",
		Test: "TestGroupOfTheDirectoryBeginsLowAndRisesWithAMajority",
		Old:  "level = min(level, core.LevelDirectory)",
		New:  "level = max(level, core.LevelDirectory)",
	}, {
		Name: "settings: only a new machine is raised to the level of the cluster",
		File: "plugins/server/internal/groups/reconcile/leader.go", Parts: "whole-upgrade",
		Rule: "feature levels",
		Old:  "case s.FeatureLevel < r.level:",
		New:  "case s.FeatureLevel < r.level && g.State == directory.Creating:",
	}, {
		Name: "settings: an upgrade does not wait for the machines",
		File: "cli/internal/cmd/cluster/change/upgrade.go", Parts: "whole-upgrade",
		Rule: "feature levels",
		Old:  "return out, out.awaitMachines(ctx, s, o)\n}",
		New:  "return out, nil\n}",
	}, {
		Name: "settings: a write that is refused for its size stays",
		File: "scripting/store.go", Parts: "whole-settings", Rule: "size limits",
		Old: "m.state.Space.Rollback(0)",
		New: "m.state.Space.Commit()",
	}, {
		Name: "settings: a deletion fails above the size limit",
		File: "scripting/internal/current/size.go", Parts: "whole-settings", Rule: "size limits",
		Old: "return max(st.limit.bytes, st.Size())",
		New: "return st.limit.bytes",
	}, {
		Name: "settings: a snapshot loses the size limit",
		File: "scripting/snapshot.go", Parts: "whole-settings", Rule: "size limits",
		Old: "m.state.SetLimit(limit)",
		New: "_ = limit",
	}, {
		Name: "settings: machine set does not wait for the replicas",
		File: "transport/client/settings.go", Parts: "whole-settings", Rule: "numbers of replicas",
		Old: "case now.IsMoving():",
		New: "case now.Cancelled:",
	}, {
		Name: "settings: a machine cannot get fewer replicas",
		File: "plugins/server/internal/groups/reconcile/leader.go", Parts: "whole-settings",
		Old: "(len(target)%2 == 0 || len(extra) > 1)",
		New: "len(target)%2 == 0",
	},
}

// tasks breaks locks, commands that wait, imports and the delivery of streams.
var tasks = []Mutant{
	{
		Name: "tasks: a command outlives its lock",
		File: "cli/internal/cmd/kv/lock/lease.go", Parts: "locks", Rule: "locks",
		Old: "killAt    = 4",
		New: "killAt    = 20",
	}, {
		Name: "tasks: a resumed import sends its last batch under a new key",
		File: "cli/internal/cmd/importer/send.go", Parts: "locks", Rule: "imports",
		Old: "return s.send(ctx, calls, false)",
		New: "s.at.Batch++\n\t\treturn s.send(ctx, calls, false)",
	}, {
		Name: "tasks: an event does not wake a command that waits",
		File: "transport/api/wait.go", Parts: "locks", Rule: "waits",
		Old: "case <-w.streams.beyond(idle, w.since):",
		New: "case <-w.streams.beyond(idle, w.since+1000):",
	}, {
		Name: "tasks: a followed query is answered late", Rule: "3 streams", Parts: "apis",
		File: "transport/api/feed.go",
		Old:  "const followRest = 50 * time.Millisecond",
		New:  "const followRest = 900 * time.Millisecond",
	},
}
