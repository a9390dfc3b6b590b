package main

// deploys breaks the rules of script push and script rollback.
var deploys = []Mutant{
	{
		Name: "push: a convert with fewer statements includes one with more",
		File: "scripting/internal/lint/rewrites.go", Package: "cli/script",
		Test: "TestPushNoticesASkippedConvertThatRepeatsAStatement",
		Old:  "missing = missing[1:]",
		New:  "missing = nil",
	},
}
