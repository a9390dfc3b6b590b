package main

// reads breaks the rules by which a read index is confirmed sooner than by the next round.
var reads = []Mutant{
	{
		Name: "a read request names no disk",
		File: "core/raft/output.go",
		Old:  "case core.MsgReadIndex:\n\t\tm.SetDisk(r.config.Disk)",
		New:  "case core.MsgReadIndex:\n\t\tm.SetDisk(0)",
		Test: "TestFollowerReadTrips",
	}, {
		Name: "a read request confirms a leader without a quorum",
		File: "core/raft/reads.go",
		Old:  "return (id == r.config.ID || id == p.id) && r.peer(id).counts, true",
		New:  "return r.peer(id).counts, true",
		Test: "TestDeposedLeaderConfirmsNoRead/five_voters",
	}, {
		Name: "a read request of a disk that does not vote confirms a leader",
		File: "core/raft/reads.go",
		Old:  "return (id == r.config.ID || id == p.id) && r.peer(id).counts, true",
		New:  "return id == r.config.ID || id == p.id, true",
		Test: "TestDeposedLeaderConfirmsNoRead/known_new_disk",
	}, {
		Name: "a read request of a new disk counts for the lost disk",
		File: "core/raft/reads.go",
		Old:  "isKnownDisk := disk != 0 && disk == p.disk",
		New:  "isKnownDisk := disk != 0",
		Test: "TestDeposedLeaderConfirmsNoRead/unheard_new_disk",
	}, {
		Name: "a read request of an older node counts for its lost disk",
		File: "core/raft/reads.go",
		Old:  "isKnownDisk := disk != 0 && disk == p.disk",
		New:  "isKnownDisk := disk == 0 || disk == p.disk",
		Test: "TestDeposedLeaderConfirmsNoRead/older_node",
	}, {
		Name: "a read request needs no majority of the outgoing voters",
		File: "core/raft/reads.go",
		Old:  "return r.voters.Votes(func(id core.NodeID) (confirms, known bool) {",
		New: "half := quorum.Joint{Incoming: r.voters.Incoming}\n" +
			"\treturn half.Votes(func(id core.NodeID) (confirms, known bool) {",
		Test: "TestDeposedLeaderConfirmsNoRead/outdated_joint_membership",
	}, {
		Name: "a read request needs no majority of the incoming voters",
		File: "core/raft/reads.go",
		Old:  "return r.voters.Votes(func(id core.NodeID) (confirms, known bool) {",
		New: "half := quorum.Joint{Incoming: r.voters.Outgoing}\n" +
			"\treturn half.Votes(func(id core.NodeID) (confirms, known bool) {",
		Test: "TestFollowerReadInJointMembership",
	}, {
		Name: "a read request is answered before the first commit of the term",
		File: "core/raft/reads.go",
		Old:  "isCommitCurrent := r.commit >= r.termStart",
		New:  "isCommitCurrent := true",
		Test: "TestTranscripts/FollowerReadNewLeader", Package: "core/raft",
	}, {
		Name: "a read request does not resume replication",
		File: "core/raft/reads.go",
		Old:  "!isCommitCurrent || p.state != Replicating",
		New:  "!isCommitCurrent",
		Test: "TestTranscripts/FollowerReadWithoutRound", Package: "core/raft",
	}, {
		Name: "a read request waits for the leader's disk",
		File: "core/raft/reads.go",
		Old:  "r.sendAppend(p, nil, false)",
		New:  "r.commitDue = true",
		Test: "TestFollowerReadBesideSlowLeader",
	}, {
		Name: "a read request does not renew the bound of later reads",
		File: "core/raft/reads.go",
		Old:  "r.sendAppend(p, nil, false)",
		New:  "if p.needsCommit(r.commit) {\n\t\t\tr.sendAppend(p, nil, false)\n\t\t}",
		Test: "TestFollowerReadRenewsBound",
	}, {
		Name: "a read request has a token from before the restart",
		File: "core/raft/raft.go",
		Old:  "r.reads.number = uint64(c.Incarnation) << 32",
		New:  "r.reads.number = 2 << 32",
		Test: "TestTranscripts/FollowerReadAfterRestart", Package: "core/raft",
	}, {
		Name: "overlapping rounds end with the first",
		File: "core/raft/reads.go",
		Old:  "r.releaseReads(first.number, first.index)",
		New:  "r.releaseReads(q.number, first.index)",
		Test: "TestTranscripts/OverlappingRounds", Package: "core/raft",
	}, {
		Name: "overlapping requests end with the first",
		File: "core/raft/reads.go",
		Old:  "r.releaseReads(first.number, m.Commit)",
		New:  "r.releaseReads(q.number, m.Commit)",
		Test: "TestTranscripts/OverlappingRequests", Package: "core/raft",
	}, {
		Name: "overlapping reads never begin",
		File: "core/engine/requests.go",
		Old:  "g.raft.HurryReads()",
		New:  "_ = g.raft",
		Test: "TestReadsOverlapOnlyIfTheNetworkIsTheLimit",
	}, {
		Name: "overlapping reads begin on a fast network",
		File: "core/engine/overlap.go",
		Old:  "took < minOverlapTrip || queries",
		New:  "queries",
		Test: "TestReadsOverlapOnlyIfTheNetworkIsTheLimit",
	}, {
		Name: "overlapping reads begin among many queries",
		File: "core/engine/overlap.go",
		Old:  "minOverlapTrip || queries > maxOverlapQueries",
		New:  "minOverlapTrip",
		Test: "TestReadsOverlapOnlyIfTheNetworkIsTheLimit",
	}, {
		Name: "overlapping requests end with a reply to another incarnation",
		File: "core/raft/reads.go",
		Old:  "m.From != r.leader || m.Token > q.number",
		New:  "m.From != r.leader",
		Test: "TestReplyToAnotherIncarnationIsIgnored", Package: "core/engine",
	},
}
