package main

// levels breaks the rules for data below core.ServedLevel.
var levels = []Mutant{
	{
		Name: "levels: a leader takes commands before the raise", File: "core/engine/served.go",
		Old:   "return g.level() < g.config.ServedLevel",
		New:   "return false",
		Parts: "old-level", Rule: "upgrades",
	}, {
		Name: "levels: a follower forwards before the raise is committed",
		File: "core/engine/served.go",
		Old:  "return g.committedLevel() < g.config.ServedLevel",
		New:  "return g.level() < g.config.ServedLevel",
		Test: "TestFollowerForwardsOnlyAfterTheRaiseIsCommitted", Package: "core/engine",
	}, {
		Name: "levels: the raise waits for a silent member", File: "core/engine/level.go",
		Old:  "(next.Epoch != 0 || level <= served)",
		New:  "next.Epoch != 0",
		Test: "TestRaiseDoesNotWaitForASilentMember", Package: "core/engine",
	}, {
		Name: "levels: a node leads beside an old member", File: "core/engine/served.go",
		Old:  "return len(w.old) > 0 || w.isBelow",
		New:  "return w.isBelow",
		Test: "TestLeaderYieldsToAnOldMemberThatReturnsBeforeTheRaise", Package: "core/engine",
	},
}
