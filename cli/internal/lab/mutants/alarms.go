package main

// alarms breaks the rules that there is no alarm without a fault, and that a data directory is
// examined as a node's start does it.
var alarms = []Mutant{
	{
		Name: "alarms: the cleaner reads past the last batch",
		File: "persist/wal/clean.go", Package: "persist/wal",
		Test: "TestCleaningAnIntactLogReportsNothing",
		Old:  "-start < victim.live; {",
		New:  "-start <= victim.live; {",
	}, {
		Name: "alarms: the status has the digest of another index",
		File: "core/node/machine.go", Package: "core/node",
		Test: "TestStatusHasTheDigestOfItsAppliedIndex",
		Old:  "if p.index == s.AppliedIndex {",
		New:  "if p.index >= s.AppliedIndex {",
	}, {
		Name: "alarms: a directory whose log has lost its end is called intact",
		File: "cli/internal/recovery/datadir/damage.go", Package: "cli/internal/recovery/datadir",
		Test: "TestExamineRefusesWhatANodeRefuses",
		Old:  "err = runs.Check(d.Store, dir, owner)",
		New:  "_ = runs",
	},
}
