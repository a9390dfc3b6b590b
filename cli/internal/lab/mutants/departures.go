package main

// departures breaks the rules about hosts that were replaced: who is a stranger at their addresses,
// and when their learners leave.
var departures = []Mutant{
	{
		Name: "departures: a restored cluster under another name is a successor",
		File: "plugins/server/internal/members/discovery/strangers.go", Package: wholeNodes,
		Test: "TestDrillUnderAnotherNameIsAStranger",
		Old:  "return own != \"\" && slices.", New: "return own == \"\" && slices.",
	}, {
		Name: "departures: a learner with --learner or --id is removed",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "removal",
		Old: "if isDue && p.Member.Transient &&", New: "if isDue &&",
	}, {
		Name: "departures: a learner with replicas or a drain is removed",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "removal",
		Old: " && !v.IsNeeded(p.ID) {", New: " {",
	}, {
		Name: "departures: a learner is removed after half a day",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "removal",
		Old: "silence >= r.config.RemoveAfter", New: "silence >= r.config.RemoveAfter/2",
	}, {
		Name: "departures: a silent learner stays",
		File: rosterPath + "roster.go", Package: rostersim, Violates: "leaves",
		Old: "silence >= r.config.RemoveAfter", New: "silence >= 100*r.config.RemoveAfter",
	},
}
