package main

// operators breaks the rules about commands, placement and lost nodes.
var operators = []Mutant{
	{
		Name: "operators: a resync under writes ends the node",
		File: "core/raft/output.go", Parts: "machines,moves",
		Old: "if r.staged.restore != nil {\n\t\treturn //", New: "if false {\n\t\treturn //",
		With: &Mutant{File: "core/engine/quarantine.go", Old: "g.raft.Rebuild(false) //", New: "//"},
	}, {
		Name: "operators: a resync under light writes is not answered",
		File: "core/engine/quarantine.go", Package: "core/node",
		Test: "TestResyncIsAnsweredUnderLightLoad",
		Old:  "case s.proving &&", New: "case false &&",
	}, {
		Name: "operators: a drain before the first machine is not recorded",
		File: "plugins/server/internal/groups/machines/moves.go", Parts: "machines",
		Rule: "placement",
		Old:  "!isEnabled && a.Plan", New: "!isEnabled",
	}, {
		Name: "operators: placement ignores services",
		File: "plugins/server/internal/groups/placement/facts.go", Parts: "partial-service",
		Rule: "placement",
		Old:  "\t\treturn 2\n", New: "\t\treturn 0\n",
	}, {
		Name:  "operators: a replica goes to a node without space",
		File:  "plugins/server/internal/groups/placement/room.go",
		Parts: "machines,moves,small-disks",
		Rule:  "placement",
		Old:   "need.Bytes <= n.spareBytes(need)", New: "true",
	}, {
		Name: "operators: a node that is back counts as down",
		File: "plugins/server/internal/groups/machines/facts.go", Parts: "machines",
		Rule: "placement",
		Old:  "offers[id]; hasAnswered {", New: "offers[id]; hasAnswered && false {",
	}, {
		Name: "operators: a move that cannot end holds up the others",
		File: "plugins/server/internal/groups/reconcile/stalls.go", Parts: "writes,moves",
		Rule: "placement",
		Old:  "if g.Stalled != is {", New: "if false {",
	}, {
		Name:  "operators: a leftover replica is kept",
		File:  "plugins/server/internal/groups/reconcile/replicas.go",
		Parts: "writes,moves,older-copies",
		Rule:  "rest",
		Old:   "!isMember && s.Epoch == g.Epoch", New: "!isMember && false",
	}, {
		Name: "operators: a removed node keeps leading a machine",
		File: "core/engine/replicas.go", Parts: "machines,members", Rule: "rest",
		Old: "(g.id == core.DefaultGroup || g.root != nil)", New: "g.id == core.DefaultGroup",
	}, {
		Name: "operators: a node answers the old address of a leader",
		File: "core/engine/group.go", Package: wholeNodes,
		Test: "TestNodeAnswersALeaderThatHasMovedWhileItWasDown",
		Old:  " || addr == g.outdated && id == g.raft.Leader()", New: "",
	}, {
		Name: "operators: a node counts as lost if one member misses it",
		File: "plugins/server/internal/serving/relay/survey.go", Parts: "machines,members",
		Rule: "losses",
		Old:  "detours{through: r.others(node, members)}", New: "detours{}",
	}, {
		Name: "operators: a restart forgets the removal",
		File: "plugins/server/internal/storage/records/records.go", Parts: "members",
		Rule: "losses",
		Old:  "owner.Removed = true", New: "owner.Removed = false",
	},
}
