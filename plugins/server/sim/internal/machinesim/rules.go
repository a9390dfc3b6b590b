package machinesim

import "github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"

// rule names a property that the simulator checks.
type rule = virtual.Rule

// The rules, beside virtual.RuleRuns.
const (
	// ledger.go
	ruleLeaders rule = "leaders" // A group has at most one leader in a term.
	ruleEntries rule = "entries" // Replicas commit equal entries at each index.
	ruleBegun   rule = "begun"   // A group is begun once.
	ruleDisks   rule = "disks"   // A disk id belongs to one replica, and ends with its log.
	ruleNeeded  rule = "needed"  // Unless its group is dropped, no replica with a vote is deleted.
	ruleEpochs  rule = "epochs"  // The epoch of the committed membership never decreases.

	// truth.go
	ruleMoves    rule = "moves"    // A node is in one large move at a time, and in few small ones.
	ruleStrength rule = "strength" // A planned move never leaves a group with fewer voters.
	ruleMajority rule = "majority" // A new group commits on a majority of the replicas that it wants.

	// healing.go
	ruleSilence rule = "silence" // A replica leaves a node only after its silence under one leader.
	ruleZones   rule = "zones"   // Healing gives no zone a majority that it lacked.
	ruleRoom    rule = "room"    // Healing fills neither the memory nor the disk of a node.
	ruleCopies  rule = "copies"  // Without a majority, no replica is replaced or deleted.
	ruleVoters  rule = "voters"  // Healing keeps the number of replicas, and turns no growth back.
	ruleHeals   rule = "heals"   // A machine with a majority leaves a dead node, if another fits.

	// facts.go
	ruleBalanced rule = "balanced" // A rebalance after another moves nothing, although figures vary.

	// clients.go
	ruleWrites  rule = "writes"  // An acknowledged write is kept, once, until an operator drops it.
	ruleDropped rule = "dropped" // No request is carried out that began after its drop returned.
	ruleRevoked rule = "revoked" // No request is carried out that began after its revocation returned.

	// rest.go
	ruleRest rule = "rest" // After healing all operations end, and replicas equal the directory.
)
