package main

// leading breaks the handover from a slow disk, and the calls of server.Config.OnLeader.
var leading = []Mutant{
	{
		Name: "slow leader: it stays", File: "core/engine/engine.go",
		Old: "\t\te.watchDisk(&c)\n", New: "",
		Test: "TestSlowLeaderHandsOver",
	}, {
		Name: "slow leader: that of a named machine stays", File: "core/engine/replicas.go",
		Old: "\te.watchDisk(&c)\n", New: "",
		Test: "TestWantedLeaderOfANamedMachineWithASlowDiskHandsOver", Package: "cli/internal/lab/whole",
	}, {
		Name: "slow leader: the directory brings it back",
		File: "plugins/server/internal/groups/reconcile/leader.go",
		Old:  " || yields(s, n.ID) {", New: " {",
		Test: "TestWantedLeaderOfANamedMachineWithASlowDiskHandsOver", Package: "cli/internal/lab/whole",
	}, {
		Name: "slow leader: it hands over to disks that are as slow", File: "core/raft/slowdisk.go",
		Old: " && 2*s.waiting > 3*s.replicating", New: "",
		Test: "TestEquallySlowDisksKeepTheLeader", Package: "core/raft",
	}, {
		Name: "slow leader: any wait is too long", File: "core/raft/slowdisk.go",
		Old: "s.waiting > limit", New: "s.waiting > 0",
		Test: "TestShortWaitsKeepTheLeader", Package: "core/raft",
	}, {
		Name: "slow leader: a minority of slow commits suffices", File: "core/raft/slowdisk.go",
		Old: "2*s.slow > s.samples", New: "s.slow > 0",
		Test: "TestBriefSlownessKeepsTheLeader", Package: "core/raft",
	}, {
		Name: "slow leader: one stalled write suffices", File: "core/raft/slowdisk.go",
		Old: " || s.samples < minSamples", New: "",
		Test: "TestOneStalledWriteMovesNoLeadership",
	}, {
		Name: "slow leader: it announces its usual priority", File: "core/raft/follow.go",
		Old: "return r.priority()", New: "return uint64(r.config.Priority)",
		Test: "TestSlowLeaderStaysAwayForYieldTicks", Package: "core/raft",
	}, {
		Name: "slow leader: it yields only briefly", File: "core/engine/slowdisk.go",
		Old: "ticks(yieldTime)", New: "ticks(slowPeriod / 4)",
		Test: "TestSlowLeaderHandsOver",
	}, {
		Name: "slow leader: it yields for ever", File: "core/raft/raft.go",
		Old: "\tr.yielding = max(r.yielding-1, 0)\n", New: "",
		Test: "TestTranscripts/SlowLeaderHandsOver", Package: "core/raft",
	}, {
		Name: "leading: it is reported before the first entry is applied", File: "core/node/roles.go",
		Old: "\tvar term core.Term\n", New: "\tvar term core.Term\n\ts.applied = s.last.Term\n",
		Test: "TestLeadingIsReportedBetweenFirstEntryAndLoss", Package: "core/node",
	}, {
		Name: "leading: calls for one machine overlap", File: "plugins/server/leading.go",
		Old: "earlier == nil && ctx.Err() == nil", New: "ctx.Err() == nil",
		Test: "TestLeaderCallsOfAMachineDoNotOverlap", Package: "plugins/server",
	},
}
