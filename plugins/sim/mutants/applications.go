package main

// applications are the mutants of indexes, conversions and calls to outside services.
var applications = []Mutant{
	{
		Name: "a build misses writes behind its cursor", File: "scripting/state/space.go",
		Old: "if s.key(at) < o.sorted {", New: "if o.sorted == beyond {",
		Test: "TestBuildChangesNoOutcome", Package: "scripting",
	}, {
		Name: "a row is renamed behind the cursor unconverted",
		File: "scripting/internal/language/rows.go",
		Old:  "val = s.current(f, number, script.Text(a), val)", New: "",
		Test: "TestScriptSeesOneFormAtEachStep", Package: "scripting",
	}, {
		Name: "an answer leaves its call pending", File: "scripting/answers.go",
		Old: "\tm.box().Remove(&c)\n\tm.space.Commit()\n", New: "",
		Test: "TestAnswerIsAppliedOnce", Package: "scripting",
	}, {
		Name: "a restored cluster sends calls", File: "plugins/internal/outbox/caller.go",
		Old: "(o.History != 0 || o.Made <= h.From)", New: "o.History != 0",
		Test: "TestAnotherHistorySendsNothingUntilItIsResumed", Package: "plugins/internal/outbox",
	},
}
