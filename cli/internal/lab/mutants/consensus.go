package main

// consensus breaks core/raft and core/quorum: elections, replication, commit.
var consensus = []Mutant{
	{
		Name: "a leader commits entries of an earlier term by counting replicas",
		File: "core/raft/replicate.go",
		Old:  "if reached <= r.commit || reached < r.termStart {",
		New:  "if reached <= r.commit {",
		Test: "TestRandomClustersKeepThePromises", Package: "core/raft",
	}, {
		Name: "a leader counts its own entries before they are durable",
		File: "core/raft/replicate.go",
		Old:  "\treached := quorum.Reached(r.voters, func(id core.NodeID) core.Index {\n",
		New: "\treached := quorum.Reached(r.voters, func(id core.NodeID) core.Index {\n" +
			"\t\tif id == r.config.ID {\n\t\t\treturn r.log.last.Index\n\t\t}\n",
	}, {
		Name: "entries are acknowledged before they are durable", File: "core/raft/follow.go",
		Old: "\tif late {\n\t\tr.sendAfterWrite(reply)",
		New: "\tif late {\n\t\tr.send(reply)",
	}, {
		Name: "a vote is sent before it is durable", File: "core/raft/election.go",
		Old: "r.sendAfterWrite(reply)",
		New: "r.send(reply)",
	}, {
		Name: "two replicas with empty logs bootstrap a group that has committed entries",
		File: "core/raft/emptylog.go",
		Old:  "return last == (core.Position{}) && (r.history.ID != 0 || r.config.Lost)",
		New:  "return false",
		Test: "TestTwoEmptyDisksBeginNothing", Package: "plugins/server/sim",
	}, {
		Name: "a restored replica leads a group that began without its backup",
		File: "core/raft/election.go",
		Old:  "lacksHistory := r.history.ID != 0 && r.endsWithBackup()",
		New:  "lacksHistory := false",
		Test: "TestBackupDoesNotReplaceAGroupThatBeganWithoutIt", Package: "core/raft",
	}, {
		Name: "a vote is not written to the disk", File: "core/raft/election.go",
		Old: "r.amnesia = m.From, m.Candidate(), false\n\t\tr.staged.hardChanged = true\n",
		New: "r.amnesia = m.From, m.Candidate(), false\n",
	}, {
		Name: "a restart forgets the vote", File: "core/raft/raft.go",
		Old: "term: st.Hard.Term, votedFor: st.Hard.Vote, durableHard",
		New: "term: st.Hard.Term, durableHard",
	}, {
		Name: "a new term keeps the vote of the last one", File: "core/raft/raft.go",
		Old: "r.term, r.votedFor, r.answeredRound, r.differs = term, 0, 0, false",
		New: "r.term, r.answeredRound, r.differs = term, 0, false",
	}, {
		Name: "a new term ends the promise of a follower not to vote during a lease",
		File: "core/raft/raft.go",
		Old:  "r.term, r.votedFor, r.answeredRound, r.differs = term, 0, 0, false\n",
		New: "r.term, r.votedFor, r.answeredRound, r.differs = term, 0, 0, false\n" +
			"\t\tr.sinceLeader = r.config.ElectionTicks\n",
		Test: "TestLeaseAndAnOldRefusal",
	}, {
		Name: "a follower votes although it promised not to during a lease",
		File: "core/raft/election.go",
		Old:  "if r.votedFor != m.From && !m.Force && r.inLease() {",
		New:  "if r.votedFor == 0 && false {",
		Test: "TestVoteWaitsForThePromise", Package: "core/raft",
	}, {
		Name: "a voter ignores how up to date the candidate's log is", File: "core/raft/election.go",
		Old: "if r.bootstrapsAgain(m.Log) || m.Log.Before(r.log.last) {",
		New: "if r.bootstrapsAgain(m.Log) {",
	}, {
		Name: "a follower compares only the index of the previous entry, not its term",
		File: "core/raft/follow.go",
		Old:  "return term == p.Term",
		New:  "return term != 0 || p.Term == 0",
	}, {
		Name: "a follower truncates entries that match the leader's", File: "core/raft/follow.go",
		Old: "for len(entries) > 0 && r.matches(entries[0].Position) {",
		New: "for len(entries) > 0 && entries[0].Index <= r.commit {",
	}, {
		Name: "a follower's commit index exceeds its log", File: "core/raft/follow.go",
		Old: "r.commit = max(r.commit, min(m.Commit, end))",
		New: "r.commit = max(r.commit, m.Commit)",
	}, {
		Name: "a finished write counts for an entry that has been replaced since",
		File: "core/raft/follow.go",
		Old:  "\tr.truncateWrites(from - 1)\n",
		New:  "",
		Test: "TestTranscripts/PersistAckAba", Package: "core/raft",
	}, {
		Name: "a follower keeps a conflicting log when it installs a snapshot",
		File: "core/raft/snapshot.go",
		Old:  "case s.Index <= r.commit || r.matches(s.Position):",
		New:  "case s.Index <= r.log.last.Index:",
		Test: "TestTranscripts/InstallClearsConflicts", Package: "core/raft",
	}, {
		Name: "a leader does not resend a lost snapshot", File: "core/raft/replicate.go",
		Old:  "\t\tr.tickSnapshot(p)\n",
		Test: "TestTranscripts/SnapshotLost", Package: "core/raft",
	}, {
		Name: "entries are applied before they are committed", File: "core/raft/output.go",
		Old: "hi := min(r.commit, r.log.durable)",
		New: "hi := r.log.durable",
	}, {
		Name: "entries are applied before they are durable", File: "core/raft/output.go",
		Old: "hi := min(r.commit, r.log.durable)",
		New: "hi := r.commit",
	}, {
		Name: "a leader answers reads without confirming its leadership", File: "core/raft/reads.go",
		Old:  "quorum.Won\n\tr.confirmReads()\n",
		New:  "quorum.Won\n\tr.releaseReads(r.round, r.commit)\n",
		Test: "TestTranscripts/ReadQuorumExact", Package: "core/raft",
	}, {
		Name: "a leader confirms reads with the fastest followers even if they are no quorum",
		File: "core/raft/reads.go",
		Old:  "q.askAll = q.askAll || r.voters.Votes(r.isInReadQuorum) != quorum.Won",
		New:  "q.askAll = false",
		Test: "TestTranscripts/ReadAsksFew", Package: "core/raft",
	}, {
		Name: "a leader does not ask the other followers when the fastest do not confirm a read",
		File: "core/raft/replicate.go",
		Old:  "\tr.reads.askAll = true\n",
		Test: "TestTranscripts/ReadAsksFew", Package: "core/raft",
	}, {
		Name: "pending reads are not confirmed again after the voters change",
		File: "core/raft/members.go",
		Old:  "\t\t\tr.confirmReads() // the replies",
		New:  "\t\t\t_ = 0 // the replies",
		Test: "TestTranscripts/ReadAcrossShrinking", Package: "core/raft",
	}, {
		Name: "a new leader answers reads before its first commit", File: "core/raft/reads.go",
		Old: "if !q.isDue() || r.commit < r.termStart {",
		New: "if !q.isDue() {",
	}, {
		Name: "in a joint membership the new majority decides alone", File: "core/quorum/quorum.go",
		Old:  "return min(reachedBy(j.Incoming, reached), reachedBy(j.Outgoing, reached))",
		New:  "return reachedBy(j.Incoming, reached)",
		Test: "TestTranscripts/ConfigRollsBackWithLog", Package: "core/raft",
	}, {
		Name: "voters change without a joint membership", File: "core/evolve.go",
		Old:  "if slices.Equal(m.With(Voter), Membership{Members: next}.With(Voter)) {",
		New:  "if true {",
		Test: "TestTranscripts/DisjointMajorities", Package: "core/raft",
	}, {
		Name: "learners count for the quorum", File: "core/quorum/quorum.go",
		Old:  "return Joint{Incoming: m.With(core.Voter), Outgoing",
		New:  "return Joint{Incoming: m.With(core.Voter | core.Learner), Outgoing",
		Test: "TestTranscripts/LearnersDoNotCommit", Package: "core/raft",
	}, {
		Name: "a membership stays in force after its entry is truncated", File: "core/raft/members.go",
		Old:  "for n > 1 && r.memberships[n-1].index >= from {",
		New:  "for n > 1 && r.memberships[n-1].index >= from && from == 0 {",
		Test: "TestTranscripts/ConfigRollsBackWithLog", Package: "core/raft",
	}, {
		Name: "a change makes the quorum depend on a voter with amnesia",
		File: "core/raft/replicate.go",
		Old:  "if !r.canElect(next) {",
		New:  "if false {",
		Test: "TestNearStatesKeepTheRules/NoDiskIDs", Package: "core/raft",
	}, {
		Name: "half of the voters commit", File: "core/quorum/quorum.go",
		Old: "return sorted[(len(m)-1)/2]",
		New: "return sorted[len(m)/2]",
	}, {
		Name: "half of the voters elect", File: "core/quorum/quorum.go",
		Old: "need, yes, open := len(m)/2+1, 0, 0",
		New: "need, yes, open := (len(m)+1)/2, 0, 0",
	},
}
