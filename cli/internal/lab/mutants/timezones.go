package main

// timeZones breaks the ways in which a machine follows new zone rules.
var timeZones = []Mutant{
	{
		Name: "timezones: a schedule keeps its timer",
		File: "scripting/timezones.go", Parts: "timezones,crashes", Rule: "timezones",
		Old: "if c.Version == 1 || !slices.Contains(changed, any(c.Zone)) {", New: "if true {",
	}, {
		Name: "timezones: a schedule begins anew",
		File: "scripting/internal/libraries/cron.go", Package: behaviour,
		Test: "TestScheduleNeitherLosesNorRepeatsARunWithNewRules",
		Old:  "return to.resolveMS(1000*local) / 1000", New: "return c.next(now+1, to)",
	}, {
		Name: "timezones: an overdue time comes again",
		File: "scripting/internal/effects/replan.go", Package: behaviour,
		Test: "TestEveryLocalDayHasOneFate", Old: "c.since = due - 1", New: "c.since = 0",
	}, {
		Name: "timezones: older rules are installed",
		File: "scripting/timezones.go", Package: behaviour, Test: "TestWrongZoneRulesLeaveNoTrace",
		Old: "was.Release()) && !allowsOlder:", New: "was.Release()) && !allowsOlder && false:",
	},
}
