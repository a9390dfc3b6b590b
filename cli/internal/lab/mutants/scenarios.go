package main

// scenarios holds a mutant for each of some scenarios, which must fail.
var scenarios = []Mutant{
	{
		Name: "a command whose entry was replaced by a snapshot is reported as refused",
		File: "core/engine/group.go",
		Old:  "g.answerUnknown(g.calls.Last(), out)",
		New:  "g.refuse(g.calls.Last(), core.ErrBusy, out)",
		Test: "TestAmbiguousUnderSnapshot",
	}, {
		Name: "a braked leader keeps the lead", File: "core/engine/brake.go",
		Old:  "_ = g.raft.Transfer(0)",
		New:  "_ = g.raft",
		Test: "TestBrakedNodeThatIsElectedHandsOver",
	}, {
		Name: "a follower does not learn the address of a leader that its log does not name",
		File: "core/engine/group.go",
		Old:  "case m.Kind == core.MsgPreVote, m.Kind == core.MsgAppend:",
		New:  "case m.Kind == core.MsgPreVote:",
		Test: "TestLaggardMeetsStranger",
	}, {
		Name: "a voter that lost its disk votes before it has caught up", File: "core/raft/emptylog.go",
		Old:  "return c.Lost || member.Role&core.Voter != 0 && st.Hard.Vote == 0\n",
		New:  "return member.Role&core.Voter != 0 && false\n",
		Test: "TestWipedPeerGetsSnapshot",
	}, {
		Name: "an election starts without a pre-vote", File: "core/raft/election.go",
		Old:  "\tif r.mayCampaign() {\n\t\tr.becomePreCandidate()\n",
		New:  "\tif r.mayCampaign() {\n\t\tr.startElection()\n",
		Test: "TestIsolatedNodeReturns",
	}, {
		Name: "a batch of commands above the limit is refused as a whole", File: "core/engine/group.go",
		Old:  "case hi-lo > 1 && (",
		New:  "case hi-lo > 1<<30 && (",
		Test: "TestNoQuorumBoundedMemory",
	}, {
		Name: "a follower forwards commands above the size limit", File: "core/engine/requests.go",
		Old:  "case g.isTooLarge(q.Data):",
		New:  "case len(q.Data) > 1<<30:",
		Test: "TestBigEntriesBounded",
	}, {
		Name: "the entries passed to the machine at once have no limit", File: "core/raft/output.go",
		Old:  "budget := r.limits.ApplyBytes - r.unapplied.bytes",
		New:  "budget := 1 << 30",
		Test: "TestSlowApplyBoundedMemory",
	}, {
		Name: "chunks of a snapshot that arrive early are dropped", File: "core/node/receiving.go",
		Old:  "case m.Offset >= r.expect && len",
		New:  "case m.Offset == r.expect && len",
		Test: "TestLateNodeCatchesUpBySnapshot", Package: "core/node",
	}, {
		Name: "a damaged snapshot is not replaced", File: "core/engine/repair.go",
		Old:  "g.replaceSnapshot(d.Index, at)",
		New:  "g.replaceSnapshot(0, at)",
		Test: "TestDamagedSnapshotIsReplaced",
	},
}
