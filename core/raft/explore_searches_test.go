package raft_test

import "testing"

// TestFarStatesKeepTheRules runs each search in its slow size. To go further with one of them:
//
//	go test ./core/raft -run FarStates/LostDisk -v -states 20000000
func TestFarStatesKeepTheRules(t *testing.T) {
	for _, s := range searches {
		t.Run(s.name, func(t *testing.T) { s.run(t, s.slow) })
	}
}

// searches lists what the explorer tries. Each further cause multiplies the states, so a search
// allows only the kinds that its subject needs.
var searches = []search{
	{
		name: "AnyOrder", anyOrder: true,
		causes: causeLimits{
			evTimeout: unlimited, evHeartbeat: unlimited, evCommand: unlimited,
			evRestart: unlimited, evRead: 1, evLoseDisk: 1, evSetVoters: 1,
		},
		quick: searchSize{states: 100_000, depth: 1},
		slow:  searchSize{states: 1_600_000, depth: 2},
	}, {
		name:   "Elections",
		causes: causeLimits{evTimeout: unlimited, evCommand: 1, evRestart: unlimited},
		quick:  searchSize{states: 250_000, depth: 3},
		slow:   searchSize{states: 1_500_000, depth: 3},
	}, {
		name: "SlowSyncs", slowSyncs: true,
		causes: causeLimits{evTimeout: unlimited, evCommand: unlimited, evRestart: unlimited},
		quick:  searchSize{states: 100_000, depth: 2},
		slow:   searchSize{states: 2_000_000, depth: 2},
	}, {
		name: "Reads", mostLate: 1,
		causes: causeLimits{evTimeout: 1, evCommand: 1, evRead: mostReads},
		quick:  searchSize{states: 200_000, depth: 2},
		slow:   searchSize{states: 2_000_000, depth: 2},
	}, {
		name: "Changes", mustHeal: true,
		causes: causeLimits{evTimeout: unlimited, evRestart: 1, evSetVoters: 2, evRemove: 1},
		quick:  searchSize{states: 20_000, depth: 1},
		slow:   searchSize{states: 200_000, depth: 2},
	}, {
		name: "Learner", withLearner: true, mustHeal: true,
		causes: causeLimits{evTimeout: unlimited, evPromote: 1, evRestart: 1},
		quick:  searchSize{states: 10_000, depth: 1},
		slow:   searchSize{states: 300_000, depth: 2},
	}, {
		name: "Snapshots", mustHeal: true,
		causes: causeLimits{
			evHeartbeat: 1, evCommand: 1, evSnapshot: 1, evTransfer: 1, evRestart: 1,
		},
		quick: searchSize{states: 20_000, depth: 2},
		slow:  searchSize{states: 300_000, depth: 3},
	}, {
		name:   "LostDisk",
		causes: causeLimits{evTimeout: unlimited, evCommand: 1, evLoseDisk: 1, evSwapDisks: 2},
		quick:  searchSize{states: 220_000, depth: 3},
		slow:   searchSize{states: 1_000_000, depth: 3},
	}, {
		// Node 3 has no voting disk at first, so a lost disk may call for Admit.
		name: "LateVoter", origin: formedByTwo, mustHeal: true,
		causes: causeLimits{
			evTimeout: unlimited, evCommand: unlimited, evRestart: 2, evLoseDisk: 1, evSwapDisks: 2,
		},
		quick: searchSize{states: 40_000, depth: 2},
		slow:  searchSize{states: 500_000, depth: 3},
	}, {
		// No change may make a quorum depend on a voter with amnesia: see emptylog.go. This search
		// is complete in both sizes.
		name: "NoDiskIDs", origin: unformed, noDiskIDs: true, mustHeal: true,
		causes: causeLimits{evTimeout: 1, evRestart: 1, evSetVoters: 1},
		quick:  searchSize{states: 100_000, depth: 3},
		slow:   searchSize{states: 100_000, depth: 3},
	}, {
		name: "Bar", origin: formedByTwo, mustHeal: true,
		causes: causeLimits{evTimeout: unlimited, evCommand: 1, evBar: 1},
		quick:  searchSize{states: 30_000, depth: 2},
		slow:   searchSize{states: 300_000, depth: 2},
	}, {
		name: "NewGroup", origin: unformed, mustHeal: true,
		causes: causeLimits{evTimeout: unlimited, evRestart: unlimited, evLoseDisk: 1},
		quick:  searchSize{states: 10_000, depth: 1},
		slow:   searchSize{states: 200_000, depth: 2},
	},
}
