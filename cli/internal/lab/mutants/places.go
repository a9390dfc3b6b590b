package main

// places breaks the rules of memberships that name the disk of each voter.
var places = []Mutant{
	{
		Name: "the acknowledgement of another disk of a voter counts", File: "core/raft/places.go",
		Old: "p.counts = r.voters.Has(p.id) && (!r.placed() || p.disk != 0 && p.disk == p.member.Disk)",
		New: "p.counts = r.voters.Has(p.id)",
	}, {
		Name: "the vote of another disk of a voter counts", File: "core/raft/places.go",
		Old: "return !m.Placed || disk != 0 && disk == r.votingDisk(member)",
		New: "return !m.Placed || disk != 0",
		With: &Mutant{
			File: "core/raft/election.go",
			Old:  "if d := m.Disk(); d != 0 && d != r.config.Disk {",
			New:  "if d := m.Disk(); d != 0 && r.config.Disk == 0 {",
		},
		Test: "TestRandomDisksGetLost", Package: "core/raft",
	}, {
		Name: "a voter's disk is replaced before the next one has caught up",
		File: "core/raft/replicate.go",
		Old:  "p.replacesDisk, p.diskActive = p.current && !p.diskActive, false",
		New:  "p.replacesDisk, p.diskActive = !p.diskActive, false",
		Test: "TestTranscripts/PlaceWaitsForNextDisk", Package: "core/raft",
	}, {
		Name: "a voter's disk is replaced although it answers", File: "core/raft/replicate.go",
		Old:  "p.replacesDisk, p.diskActive = p.current && !p.diskActive, false",
		New:  "p.replacesDisk, p.diskActive = p.current, false",
		Test: "TestTranscripts/PlaceOfLostDisk", Package: "core/raft",
	}, {
		Name: "a leader accepts a late reply of a replaced disk", File: "core/raft/places.go",
		Old:  "if r.placed() && p.confirmedRound > 0 && m.Round <= p.confirmedRound {",
		New:  "if r.placed() && p.confirmedRound > 0 && m.Round <= p.confirmedRound && p.id == 0 {",
		Test: "TestTranscripts/LateAnswerOfLostDisk", Package: "core/raft",
	}, {
		Name: "a disk becomes a voter's before it has caught up", File: "core/raft/places.go",
		Old:  "case p.match < max(r.termStart, r.catchUpIndex):",
		New:  "case false:",
		Test: "TestTranscripts/PlacesBegin", Package: "core/raft",
	}, {
		Name: "a voter's disk is replaced in one step instead of two",
		File: "core/raft/places.go",
		Old:  "\t\t\tdisk = 0\n",
		Test: "TestTranscripts/PlaceIsEmptyInBetween", Package: "core/raft",
	}, {
		Name: "the first membership names disks that did not vote for the leader",
		File: "core/raft/places.go",
		Old:  "if member.Disk != 0 || p.vote != voteGranted {",
		New:  "if member.Disk != 0 || p.disk == 0 {",
		Test: "TestTranscripts/FirstPlacesAreOfElectors", Package: "core/raft",
	}, {
		Name: "a leader sends the first entries to disks that did not vote for it",
		File: "core/raft/places.go",
		Old:  "p.disk != 0 && (p.counts || r.placedCommitted())",
		New:  "p.disk != 0",
		Test: "TestTranscripts/BeginningIsForThoseWhoElected", Package: "core/raft",
	}, {
		Name: "a disk that an operator admitted does not count", File: "core/raft/places.go",
		Old:  "if disk == 0 && r.admitted[i].id == member.ID {",
		New:  "if disk == 0 && r.admitted[i].id == 0 {",
		Test: "TestTranscripts/AdmitFirstDisk", Package: "core/raft",
	}, {
		Name: "an operator can admit a second disk of a voter", File: "core/raft/places.go",
		Old:  "\tcase member.Disk != 0:\n",
		New:  "\tcase member.Disk != 0 && disk == 0:\n",
		Test: "TestTranscripts/AdmitFirstDisk", Package: "core/raft",
	},
}

// records breaks the checks that nodes make of their own data and of each other's.
var records = []Mutant{
	{
		Name: "the acknowledgement of a follower with other committed entries counts",
		File: "core/raft/replicate.go",
		Old:  "case m.Log.Index > p.match && !r.hasEntry(m.Log):",
		New:  "case m.Log.Index > p.match && !r.hasEntry(m.Log) && p.id == 0:",
		Test: "TestFollowerWithOtherCommittedEntriesAcknowledgesNothing", Package: "core/raft",
	}, {
		Name: "a replica accepts messages of another history", File: "core/raft/history.go",
		Old: "return id != 0 && r.history.ID != 0 && id != r.history.ID",
		New: "return id != 0 && false",
	}, {
		Name: "nodes of another history can connect",
		File: "plugins/server/internal/members/peers/verify.go",
		Old:  "!own.SameHistory(is) || v.Records.History().DescendsFrom(is.History) {",
		New:  "!own.SameHistory(is) && peer == 0 {",
		Test: "TestPeersAreVerified", Package: "plugins/server/internal/members/peers",
	}, {
		Name: "a node with an old copy of its data can connect",
		File: "plugins/server/internal/members/peers/verify.go",
		Old:  "case is.Run == known.Run || is.Before >= known.Newest():",
		New:  "case is.Run == known.Run || peer != 0:",
		Test: "TestPeersAreVerified", Package: "plugins/server/internal/members/peers",
	}, {
		Name: "a node continues with an old copy of its data",
		File: "plugins/server/internal/members/peers/accusation.go",
		Old:  "v.Records.Knows(is.HeardRun) {",
		New:  "is.HeardRun > 0 {",
		Test: "TestPeersAreVerified", Package: "plugins/server/internal/members/peers",
	}, {
		Name: "a second copy of a node can connect",
		File: "plugins/server/internal/members/peers/verify.go",
		Old:  "case incarnationOf(there) == incarnationOf(is):",
		New:  "case there.Disk == is.Disk:",
		Test: "TestPeersAreVerified", Package: "plugins/server/internal/members/peers",
	}, {
		Name: "two disks of one node can connect",
		File: "plugins/server/internal/members/peers/verify.go",
		Old:  "case incarnationOf(there) == incarnationOf(is):",
		New:  "case there.Disk != is.Disk || there.Run == is.Run:",
		Test: "TestPeersAreVerified", Package: "plugins/server/internal/members/peers",
	}, {
		Name:    "a node starts with a log that lacks its last entries",
		File:    "persist/nodedir/runs.go",
		Old:     "case want == nil:",
		New:     "case want == nil || want.Index > 0:",
		Test:    "TestLogThatLacksWhatItHeldIsRefused",
		Package: "plugins/server/internal/storage/records",
	},
}
