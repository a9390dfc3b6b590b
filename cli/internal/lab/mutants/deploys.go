package main

// deploys breaks the rules of script push and script rollback.
var deploys = []Mutant{
	{
		Name: "push: a convert with fewer statements includes one with more",
		File: "scripting/internal/lint/rewrites.go", Package: "cli/internal/cmd/script",
		Test: "TestPushNoticesASkippedConvertThatRepeatsAStatement",
		Old:  "missing = missing[1:]",
		New:  "missing = nil",
	}, {
		Name: "undo: the plan does not count the timers that have run since",
		File: "scripting/replay/undo_events.go", Package: "scripting/replay",
		Test: "TestUndoPlanCountsTheTimersAndAnswersSince",
		Old:  "u.report.TimersSince++",
		New:  "_ = u",
	}, {
		Name: "rollback: the template goes back although a tenant has failed",
		File: "cli/internal/cmd/script/rollout.go", Package: "cli/internal/cmd/script",
		Test: "TestTemplateGoesBackLastAndOnlyWithAllTenants",
		Old:  "len(templates) > 0 && len(r.failing()) > 0",
		New:  "false",
	}, {
		Name: "push: rejected calls do not count",
		File: "cli/internal/cmd/script/health.go", Package: "cli/internal/cmd/script",
		Test: "TestPushStopsIfCallsAreRejected",
		Old:  "h.addCalls(function{c.Kind, c.Name, true}, c)",
		New:  "_ = c",
	}, {
		Name: "push: a fail counts as a rejection",
		File: "scripting/internal/script/count.go", Package: "cli/internal/cmd/script",
		Test: "TestPushStopsIfCallsAreRejected",
		Old:  "isRejection(f.Code) && f.Code != s.chosen",
		New:  "isRejection(f.Code)",
	}, {
		Name: "push: one typo stops it",
		File: "cli/internal/cmd/script/shares.go", Package: "cli/internal/cmd/script",
		Test: "TestTyposStopNoPush",
		Old:  "s.ofRejections && s.now.Crashes < leastOutage",
		New:  "false",
	}, {
		Name: "push: a second run of migrate counts as harmless",
		File: "scripting/internal/takeover/migrate.go", Package: "cli/internal/cmd/script",
		Test: "TestDeploysAgainstAModel",
		Old:  "return w.now == w.Before }",
		New:  "return true }",
	}, {
		Name: "rollback: any function rollback counts as reversing migrate",
		File: "scripting/internal/takeover/migrated.go", Package: "cli/internal/cmd/script",
		Test: "TestPushRefusesToRepeatAMigrationThatARollbackHasLeft",
		Old:  "return repeatsWork(e, s, st, to), nil",
		New:  "return false, nil",
	}, {
		Name: "rollback: the events of its run of migrate stay",
		File: "scripting/internal/takeover/migrated.go", Package: "scripting/internal/behaviour",
		Test: "TestRunOfMigrateInARollbackLeavesNoTrace",
		Old:  "defer st.Effects.Rewind(st.Effects.Position())",
		New:  "",
	}, {
		Name: "push: the second run of migrate draws other values",
		File: "scripting/internal/takeover/migrate.go", Package: "cli/internal/cmd/script",
		Test: "TestPushRefusesToRepeatAMigrationThatARollbackHasLeft",
		Old:  "t.s.ContinueDraws(t.old)",
		New:  "_ = t",
	}, {
		Name: "push: a partial undo counts as taking a migration back",
		File: "scripting/replay/undo_plan.go", Package: "scripting/replay",
		Test: "TestOnlyAWholeUndoReversesAMigration",
		Old:  "t.restored == nil && !t.isSame() {",
		New:  "false {",
	}, {
		Name: "push: a field that a rollback has left counts as overwritten",
		File: "scripting/internal/views/leftovers.go", Package: "cli/internal/cmd/script",
		Test: "TestPushWarnsOfFieldsThatARollbackHasLeft",
		Old:  "f.isKept = !overwrites(next, number, p, name)",
		New:  "f.isKept = false",
	}, {
		Name: "push: --strict lets a push erase a field",
		File: "cli/internal/cmd/script/gate.go", Package: "cli/internal/cmd/script",
		Test: "TestStrictPushRefusesRisks",
		Old:  "if f.Removed > 0 {",
		New:  "if false {",
	}, {
		Name: "push: --strict goes on after a warning",
		File: "cli/internal/cmd/script/losses.go", Package: "cli/internal/cmd/script",
		Test: "TestStrictPushRefusesRisks",
		Old:  "c.risks = append(c.risks, warning)",
		New:  "_ = c",
	}, {
		Name: "push: a terminal gets no time to interrupt",
		File: "cli/internal/cmd/script/gate.go", Package: "cli/internal/cmd/script",
		Test: "TestPushWithARiskWaitsOnATerminal",
		Old:  "sleep.For(ctx, gateWait)",
		New:  "sleep.For(ctx, 0)",
	}, {
		Name: "push: a stopped push advises a rollback that leaves the data migrated",
		File: "cli/internal/cmd/script/baseline.go", Package: "cli/internal/cmd/script",
		Test: "TestStoppedPushThatHasRewrittenDataAdvisesGoingForward",
		Old:  "ok && p.isOneWay()",
		New:  "ok && p.isOneWay() && false",
	}, {
		Name: "push: a convert counts as left in after another has replaced it",
		File: "cli/internal/cmd/script/skips.go", Package: "cli/internal/cmd/script",
		Test: "TestPushNoticesASkippedConvertThatAnEarlierVersionHad",
		Old:  "isSame || own.Name == r.Name && s.version < k.version",
		New:  "isSame",
	},
}
