package main

// rostersim is the package that simulates clusters which run with discovery.
const rostersim = "plugins/server/sim/internal/rostersim"

const (
	rosterPath  = "plugins/server/internal/members/roster/"
	replaceFile = "core/engine/replace.go"
)

// rosters breaks the automatic changes of members, each for one checker of rostersim.
var rosters = []Mutant{
	{
		Name: "roster: a cluster serves with one voter",
		File: rosterPath + "admit.go", Package: rostersim, Violates: "forming",
		Old: "len(m.With(core.Voter)) >= MinVoters", New: "len(m.With(core.Voter)) >= 1",
	}, {
		Name: "roster: an empty node gets the id of a member that has just answered",
		File: rosterPath + "admit.go", Package: rostersim, Violates: "ids",
		Old: "case !m.isNew && now-m.heard < VacantAfter:", New: "case !m.isNew && now-m.heard < 0:",
	}, {
		Name: "roster: a new id ignores the retired ones",
		File: rosterPath + "admit.go", Package: rostersim, Violates: "rest",
		Old: "highest = max(highest, id)", New: "highest = max(highest, id*0)",
	}, {
		Name: "roster: a join removes a learner with replicas",
		File: rosterPath + "admit.go", Package: "plugins/server/internal/members/roster",
		Test: "TestJoinAtTheLimitRemovesADeadLearner",
		Old:  " && !slices.Contains(rule.Holders, p.ID)", New: "",
	}, {
		Name: "roster: a join removes a voter",
		File: rosterPath + "roster.go", Package: "plugins/server/internal/members/roster",
		Test: "TestJoinAtTheLimitRemovesADeadLearner",
		Old:  "return p.Member.Role == core.Learner && ", New: "return ",
	}, {
		Name: "roster: a node with --learner gets the id of a voter",
		File: rosterPath + "admit.go", Package: "plugins/server/internal/members/roster",
		Test: "TestAddressOfAVoterGivesNoVoteThatAnExchangeWouldRefuse",
		Old:  "case q.IsLearner:", New: "case q.IsLearner && q.Want != 0:",
	}, {
		Name: "roster: a node with --learner is promoted",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "learners",
		Old: "isFound && !found.IsLearner &&", New: "isFound &&",
	}, {
		Name: "roster: spares are promoted while a voter is silent",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "spares",
		Old: "if isMissing || isAboutToVote {", New: "if isMissing && isAboutToVote {",
	}, {
		Name: "roster: a voter is replaced after half the time",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "silence",
		Old: "now-m.heard < r.config.ReplaceAfter {", New: "now-m.heard < r.config.ReplaceAfter/2 {",
	}, {
		Name: "roster: a spare waits for a minute",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "prompt",
		Old: "now-m.heard < r.config.ReplaceAfter {", New: "now-m.heard < 6*r.config.ReplaceAfter {",
	}, {
		Name: "roster: a new address is not recorded",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "rest",
		Old: "if hasMoved && to != p.Member.Addr &&", New: "if hasMoved && to == \"\" &&",
	}, {
		Name: "roster: a spare gives its zone a majority",
		File: rosterPath + "zones.go", Package: rostersim, Violates: "zones",
		Old: "return len(before) >= MinVoters &&", New: "return len(before) < 0 &&",
	}, {
		Name: "roster: an exchange only demotes",
		File: replaceFile, Package: rostersim, Violates: "voters",
		Old: "Node: step.By, Now: true}", New: "Node: step.By}",
	}, {
		Name: "roster: a voter that has returned is replaced",
		File: replaceFile, Package: rostersim, Violates: "silence",
		Old: "case p.Active || id == s.ID:", New: "case id == s.ID:",
	}, {
		Name: "roster: a spare that has fallen silent becomes a voter",
		File: replaceFile, Package: rostersim, Violates: "spares",
		Old: "case !s.IsCaughtUp(p):", New: "case p.ID == 0:",
	},
}
