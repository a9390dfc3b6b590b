package main

// advicePackage has the operator who follows the remedies of cluster why.
const advicePackage = "cli/internal/lab/advice"

// advice breaks what cluster why concludes and advises.
var advice = []Mutant{
	{
		Name: "advice: the only copy on a removed node may be deleted",
		File: "transport/api/diagnose/losses.go", Parts: "data-losses", Rule: "kept",
		Old: "case m.worksWithout(r.ID):", New: "case m != nil:",
	}, {
		Name: "advice: a removed node that is asked alone offers to delete its data",
		File: "transport/api/diagnose/losses.go", Parts: "data-losses", Rule: "kept",
		Old: `f.saw("no majority elsewhere has confirmed that it has the machines of this node")`,
		New: `f.advise(do(actRetire, "stop it").at(r.ID), do(actDelete, "keep or delete it").at(r.ID))`,
		With: &Mutant{
			File: "transport/api/diagnose/refusals.go",
			Old:  "if len(v.refusers()) == 0 && !v.isBlind() {", New: "if true {",
		},
	}, {
		Name: "advice: a node that denies access is called down",
		File: "transport/api/diagnose/refusals.go", Parts: "advised", Rule: "true",
		Old: "\t\treturn gotDenied\n", New: "\t\treturn gotNothing\n",
	}, {
		Name: "advice: a node whose certificate has expired is called down",
		File: "transport/api/diagnose/refusals.go", Parts: "tls", Rule: "true",
		Old: "\t\treturn gotExpired\n", New: "\t\treturn gotNothing\n",
	}, {
		Name: "advice: the only replica stays closed after a rejoin",
		File: "plugins/server/internal/groups/reconcile/replicas.go", Package: advicePackage,
		Test: "TestOnlyReplicaIsOpenedAfterItsRecordWasLost",
		Old:  "case s == nil && r.host.IsStored(g.ID):", New: "case false:",
	}, {
		Name: "advice: a machine is recovered onto more nodes than are left",
		File: "transport/api/diagnose/shortages.go", Parts: "data-losses", Rule: "cured",
		Old: "if !a.view.hasRoomFor(m) {", New: "if false {",
	}, {
		Name: "advice: a wrong address is called a wrong certificate",
		File: "transport/link/trouble.go", Parts: "tls,mistakes", Rule: "true",
		Old: "\t\treturn trouble.WrongNode\n", New: "\t\treturn trouble.TLS\n",
	}, {
		Name: "advice: a removed node saves its only copy without its last writes",
		File: "core/raft/change.go", Package: advicePackage,
		Test: "TestRemovedNodeSavesItsOnlyCopy",
		Old:  "if r.isSoleVoter() {", New: "if false {",
	}, {
		Name: "advice: an older copy of a directory passes at its second start",
		File: "plugins/server/internal/storage/records/peers.go", Package: advicePackage,
		Test: "TestOlderCopyIsRefusedAtEveryStart",
		Old:  "r.isRevoked = true", New: "r.isRevoked = false",
	}, {
		Name: "advice: a history that has forked is not reported",
		File: "transport/api/diagnose/forks.go", Package: advicePackage, Test: "TestForkedSeeds",
		Old: "return v.Leader != nil && r != v.Leader && r.differs() }", New: "return false }",
	}, {
		Name: "advice: a healthy disk is called slow",
		File: "transport/api/diagnose/disks.go", Parts: "advised", Rule: "quiet",
		Old: "case d.MeanMS >= slowWrite && !hasOnlyFirstWrites(r.Node.Status):",
		New: "case d.MeanMS >= 0:",
	}, {
		Name: "advice: data is given up while a node could not be asked",
		File: "transport/api/diagnose/refusals.go", Package: "transport/api/diagnose",
		Test: "TestNothingIsGivenUpWhileANodeRefuses",
		Old:  "if len(v.refusers()) == 0 && !v.isBlind() {", New: "if !v.isBlind() {",
	}, {
		Name: "advice: a new leader vouches for a learner that it never heard",
		File: "transport/api/diagnose/confirm.go", Package: "transport/api/diagnose",
		Test: "TestNewLeaderDoesNotVouchForALearnerThatItNeverHeard",
		Old:  "isKnown || o.Node.Status.Peers != nil", New: "isKnown || ever",
	},
}
