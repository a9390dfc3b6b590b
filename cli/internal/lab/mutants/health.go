package main

// health breaks what a node says about backups, readiness and clocks.
var health = []Mutant{
	{
		Name: "a probe of readiness that failed is never repeated", File: "core/engine/readiness.go",
		Old: "if token == r.probe {",
		New: "if token == r.probe && index != 0 {",
	}, {
		Name: "a backup by the program does not wait for acknowledged writes",
		File: "plugins/server/backups.go",
		Old:  "var at core.Index\n",
		New:  "at := core.Index(1)\n",
		Test: "TestBackupHasEveryAcknowledgedWrite", Package: wholeNodes,
	}, {
		Name: "a backup by the client does not wait for acknowledged writes",
		File: "cli/internal/connect/backup.go",
		Old:  "through, at = endpoint, reply.Index",
		New:  "through = endpoint",
		Test: "TestSaveHasEveryAcknowledgedWrite", Package: "cli/internal/cmd/cluster/snapshot",
	}, {
		Name: "the newest backup is the one with the latest name",
		File: "persist/archive/order.go",
		Old:  "return cmp.Compare(b.Index, a.Index)",
		New:  "return cmp.Compare(b.Name, a.Name)",
		Test: "TestRetentionGoesByIndex", Package: "persist/archive",
	}, {
		Name: "a backup that hangs is not reported",
		File: "persist/archive/report.go",
		Old:  "cmp.Or(s.Error, r.late, r.doubted)",
		New:  "cmp.Or(s.Error, r.doubted)",
		Test: "TestStalledBackupIsReported", Package: "persist/archive",
	}, {
		Name: "a follower is ready although its leader does not answer",
		File: "core/engine/readiness.go",
		Old:  "(leader == g.unreachable || isSilent)",
		New:  "leader == g.unreachable && isSilent",
		Test: "TestNodeBehindASlowLinkIsNotReady", Package: wholeNodes,
	}, {
		Name: "a node is ready while it catches up",
		File: "core/engine/readiness.go",
		Old:  "r.first == 0 || r.applied < min(r.first, newest):",
		New:  "r.first == 0:",
		Test: "TestNodeThatCatchesUpIsNotReady", Package: wholeNodes,
	}, {
		Name: "forwarded commands of a run with a lower number are dropped",
		File: "core/engine/duplicates.go",
		Old:  "if sameIncarnation(s.window.newest) {",
		New:  "if sameIncarnation(s.window.newest) || token < s.window.newest {",
		Test: "TestReplacedNodeWrites", Package: wholeNodes,
	}, {
		Name: "a full node refuses probes of liveness",
		File: "transport/api/httpapi/health.go",
		Old:  "r.URL.Path == livePath ||",
		New:  "r.URL.Path == \"\" ||",
		Test: "TestFullNodeIsAliveAndNotReady", Package: wholeNodes,
	}, {
		Name: "a leader stamps its own clock, whatever the majority's",
		File: "core/engine/stamp.go",
		Old:  "g.clock.Read(now, g.agreedWall(now, wall))",
		New:  "g.clock.Read(now, wall)",
		Test: "TestLeaderStampsTheTimeOfTheMajority", Package: wholeNodes,
	}, {
		Name: "a log that is ahead is no finding while it is idle",
		File: "transport/api/diagnose/clocks.go",
		Old:  "max(r.Group.LogTime, r.Group.AppliedTime)",
		New:  "r.Group.AppliedTime",
		Test: "TestLogThatIsAheadIsAFinding", Package: wholeNodes,
	}, {
		Name: "a new leader asks itself for a snapshot",
		File: "core/engine/quarantine.go",
		Old:  " || leader == 0 || g.leads() {",
		New:  " || leader == 0 {",
		Test: "TestNewLeaderDoesNotAskItselfForASnapshot", Package: "core/engine",
	},
}
