package main

// progress breaks the rules that elect a leader under lasting faults, and the promises of leases.
var progress = []Mutant{
	{
		Name: "the timeout stays the same after failed elections", File: "core/raft/raft.go",
		Old:  "factor := 1 << max(r.leaderlessTerms-1, 0)",
		New:  "factor := 1",
		Test: "TestProgressWhileFaultsStay",
	}, {
		Name: "a new leader gives up before a slow link has brought the first reply",
		File: "core/raft/replicate.go",
		Old:  "r.config.ElectionTicks<<r.leaderlessTerms {",
		New:  "r.config.ElectionTicks {",
		Test: "TestRandomClustersKeepThePromises", Package: "core/raft",
	}, {
		Name: "a follower keeps its back-off under a leader", File: "core/raft/follow.go",
		Old:  "r.admitted, r.leaderlessTerms, r.blockingTicks = nil, 0, 0",
		New:  "r.admitted, r.blockingTicks = nil, 0",
		Test: "TestLeaderEndsTheBackOff", Package: "core/raft",
	}, {
		Name: "a barred voter with the longest log blocks the election", File: "core/raft/election.go",
		Old:  "\tr.noteRefusal(&m)\n",
		Test: "TestProgressWhileFaultsStay",
	}, {
		Name: "a barred voter that is elected serves its caller", File: "core/raft/election.go",
		Old:  "r.leader, r.blockingTicks = 0, r.interimPatience()",
		New:  "r.blockingTicks = r.interimPatience()",
		Test: "TestInterimLeaderServesNothing", Package: "core/raft",
	}, {
		Name: "a lease relies on followers that have promised less", File: "core/raft/reads.go",
		Old:  "return promise >= r.config.Promise || isOfEarlierVersion",
		New:  "return promise > 0 || isOfEarlierVersion",
		Test: "TestLeaseReliesOnThePromisesOfFollowers",
	}, {
		Name:    "a restart with a shorter election timeout breaks the promise behind a lease",
		File:    "plugins/server/internal/storage/records/promise.go",
		Old:     "\tr.runs.Promise = length\n",
		Test:    "TestStartWaitsForALongerPromiseOfThePreviousRun",
		Package: "plugins/server/internal/storage/records",
	}, {
		Name: "a node records no promise for a lease", File: "plugins/server/start.go",
		Old:  "p.records.Promise(ctx, p.config.promise())",
		New:  "p.records.Promise(ctx, 0)",
		Test: "TestRestartWithoutLeasesWaitsForTheEarlierPromise", Package: "plugins/server",
	}, {
		Name: "a candidate whose write hangs gives up although only its log can win",
		File: "core/raft/bar.go",
		Old:  "if lead && r.leads() {",
		New:  "if lead && !r.barred && r.role != Follower {",
		Test: "TestCandidateThatIsBarredHandsItsLogOver", Package: "core/raft",
	}, {
		Name: "a disk that is always slow counts as hung", File: "core/node/disk.go",
		Old:  "(d.sick || age >= hungFactor*d.timing.mean(h.now))",
		New:  "true",
		Test: "TestDisksThatAreAlwaysSlowKeepALeader",
	}, {
		Name: "a leader without room steps down before its successor has the log",
		File: "core/engine/quarantine.go",
		Old:  "g.relief.isBarred && !g.leads()",
		New:  "g.relief.isBarred",
		Test: "TestLeaderWithoutRoomSendsItsSnapshotFirst",
	},
}
