package main

// machinesim is the package that simulates clusters with many machines.
const machinesim = "plugins/server/sim/internal/machinesim"

// machines breaks the rules of the directory. Where a rare order of events is needed, a scenario
// has to notice.
var machines = []Mutant{
	{
		Name: "machines: a group takes a change of an earlier epoch",
		File: "core/engine/replicas.go", Package: machinesim, Test: "TestChangeOfAnEarlierEpochIsRefused",
		Old: "case c.Epoch < m.Epoch:", New: "case false:",
		With: &Mutant{File: "core/evolve.go", Old: "max(m.Epoch, before.Epoch)", New: "m.Epoch"},
	}, {
		Name: "machines: the directory takes a report of an earlier epoch",
		File: "core/directory/groups.go", Package: machinesim,
		Test: "TestReportOfAnEarlierEpochIsRefused",
		Old:  "case c.Epoch != g.Epoch || g.Settled == g.Epoch:", New: "case g.Settled == g.Epoch:",
	}, {
		Name: "machines: a leader reports a membership that is not committed",
		File: "plugins/server/internal/groups/reconcile/leader.go", Package: machinesim,
		Test: "TestLeaderReportsOnlyACommittedMembership",
		Old:  " || s.Changing:", New: ":",
	}, {
		Name: "machines: a move removes a voter before the new replica votes",
		File: "plugins/server/internal/groups/reconcile/leader.go", Package: machinesim,
		Violates: "strength",
		Old:      "case len(except(target, voting)) > 0:", New: "case false:",
	}, {
		Name: "machines: a replica returns to a node before its deletion",
		File: "core/directory/moves.go", Package: machinesim,
		Test: "TestReplicaReturnsOnlyAfterItsDeletion",
		Old:  "g.Removal(id); isRemoved {", New: "g.Removal(id); isRemoved && false {",
		With: &Mutant{
			File: "plugins/server/internal/groups/reconcile/starts.go",
			Old:  "case to.Down || mustDelete:", New: "case to.Down && !mustDelete:",
		},
	}, {
		Name: "machines: a node takes part in several moves",
		File: "core/directory/moves.go", Package: machinesim, Violates: "moves",
		Old: "g.From != nil && g.ID != id &&", New: "g.From != nil && g.ID == id &&",
	}, {
		Name: "machines: all replicas of a node have its disk id",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: machinesim,
		Violates: "disks",
		Old:      "core.DiskID(max(r.host.Random()>>1, 1))", New: "r.config.Disk",
	}, {
		Name: "machines: a seed without its log begins again",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: machinesim,
		Test: "TestSeedThatIsLostDoesNotBeginAgain/log",
		Old:  "case hadRecord || s.Disk != r.config.Disk:", New: "case s.Disk != r.config.Disk:",
	}, {
		Name: "machines: a seed begins on another disk",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: machinesim,
		Test: "TestSeedThatIsLostDoesNotBeginAgain/disk",
		Old:  "case hadRecord || s.Disk != r.config.Disk:", New: "case hadRecord:",
	}, {
		Name: "machines: a seed counts in another history",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: machinesim,
		Test: "TestRecoveredCreationKeepsItsData",
		Old:  " || s.History != r.host.History():", New: ":",
	}, {
		Name: "machines: a creation from before a recovery is given up",
		File: "plugins/server/internal/groups/reconcile/coordinator.go", Package: machinesim,
		Test: "TestRecoveredCreationKeepsItsData",
		Old:  "if g.Seed.History != r.host.History() {", New: "if false {",
	}, {
		Name: "machines: a removal deletes a later replica",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: machinesim,
		Test: "TestRecoveredRemovalSparesALaterReplica",
		Old:  "r.records[at].Epoch <= removal.Epoch", New: "true",
	}, {
		Name: "machines: a removal waits for a later replica",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: machinesim,
		Test: "TestRecoveredRemovalEndsIfTheLaterReplicaHasNotJoined",
		Old:  "case isRemoved: //", New: "case isRemoved && !hasRecord: //",
	}, {
		Name: "machines: a node acts on the directory before it has caught up",
		File: "plugins/server/internal/groups/reconcile/reconcile.go", Package: machinesim,
		Test: "TestNodeDoesNotActOnAReplayedDirectory",
		Old:  " || !r.catchUp() {", New: " {",
	}, {
		Name: "machines: a drop returns while a majority is left",
		File: "core/directory/directory.go", Package: machinesim, Violates: "dropped",
		Old: "2*len(g.Removed) > voters", New: "false && voters > 0",
	}, {
		Name: "machines: a drop waits for the dead nodes that its machine has left",
		File: "core/directory/groups.go", Package: machinesim,
		Test: "TestDropEndsWithoutTheHostsThatWereReplaced",
		Old:  "return n.Down })", New: "return n.Down && false })",
	}, {
		Name: "machines: a drop takes new replicas for voters",
		File: "core/directory/groups.go", Package: machinesim,
		Test: "TestDropOfAGrowingMachineWaitsForItsOldVoters",
		Old:  "g.GrewFrom = g.From", New: "g.GrewFrom = nil",
	}, {
		Name: "machines: a drop gives up silent nodes that may serve",
		File: "plugins/server/internal/groups/reconcile/drops.go", Package: machinesim,
		Test: "TestDropWaitsForASilentMajority",
		Old:  " || g.MayAdmit() {", New: " {",
	}, {
		Name: "machines: a revocation does not wait for a dropped group",
		File: "core/directory/directory.go", Package: machinesim,
		Test: "TestDropAndRevocationWaitForReplicasThatStillServe",
		Old:  " || g.State == Dropped && g.Settled > 0 && g.MayServe()", New: "",
	}, {
		Name: "machines: a group becomes ready below the floor",
		File: "core/directory/groups.go", Package: machinesim,
		Test: "TestMachineBecomesReadyOnlyAtTheFloor",
		Old:  "case g.State == Creating && c.Floor < d.Floor:", New: "case false:",
	}, {
		Name: "machines: a group upholds what was checked below its floor",
		File: "core/access/policy.go", Package: machinesim, Violates: "revoked",
		Old: "return checked >= p.Floor.Index", New: "return true",
	},
}
