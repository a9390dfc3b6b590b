package main

// ledgerSim is the package that deploys random scripts against a model.
const ledgerSim = "cli/internal/lab/deploys"

// deploys breaks the rules of script push and script rollback.
var deploys = []Mutant{
	{
		Name: "ledger: a push need not begin with the running list",
		File: "scripting/internal/takeover/lists.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "c.keeps == len(c.Old.Migrations) || c.Running.AllowsSameVersion",
		New:  "true",
	}, {
		Name: "ledger: a migration counts by its name alone",
		File: "scripting/internal/takeover/lists.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "a[inEarlier].ID() == b[inLater].ID()",
		New:  "a[inEarlier].Name == b[inLater].Name",
	}, {
		Name: "ledger: an id ignores the locals that a function uses",
		File: "scripting/lua/hasher.go", Package: "scripting/internal/language",
		Test: "TestIDCoversWhatAMigrationUses",
		Old:  "h.use(h.resolve(h.closures[0], m))",
		New:  "_ = m",
	}, {
		Name: "ledger: a push skips a retired migration",
		File: "scripting/internal/takeover/lists.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "if m.IsRetired {\n\t\t\treturn",
		New:  "if m.IsRetired && false {\n\t\t\treturn",
	}, {
		Name: "ledger: a push skips the unknown work of older versions",
		File: "scripting/internal/takeover/lists.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "case isListed || lo > hi:",
		New:  "case isListed || lo > hi || true:",
	}, {
		Name: "ledger: a push without a list skips versions",
		File: "scripting/internal/takeover/lists.go", Package: "scripting/internal/behaviour",
		Test: "TestPushWithoutAListSkipsOnlyVersionsThatHaveRun",
		Old:  "if lo > hi || c.Old.HasList",
		New:  "if true || lo > hi || c.Old.HasList",
	}, {
		Name: "ledger: the version that since names lacks that work",
		File: "scripting/internal/takeover/lists.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "b[inLater].Since <= earlier.Version",
		New:  "b[inLater].Since < earlier.Version",
	}, {
		Name: "ledger: a push ignores a migrate that a rollback has left",
		File: "scripting/internal/takeover/lists.go", Package: behaviour,
		Test: "TestOldFieldsEndAtLevel10",
		Old:  "version != 0 && !c.Old.Rules.Migrations",
		New:  "version != 0 && false",
	}, {
		Name: "ledger: a rollback goes to a script with other migrations",
		File: "scripting/internal/takeover/lists.go", Package: behaviour,
		Test: "TestListsMustAgree",
		Old:  "if c.has == len(c.Next.Migrations) {\n\t\treturn nil",
		New:  "if true {\n\t\treturn nil",
	}, {
		Name: "ledger: a rollback passes a one-way migration",
		File: "scripting/internal/takeover/lists.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "if f := c.checkReversible(&m); f != nil {",
		New:  "if f := c.checkReversible(&m); false {",
	}, {
		Name: "ledger: a rollback reverses the first migration first",
		File: "scripting/internal/takeover/migrations.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "p := c.backwards(i)",
		New:  "p := c.backwards(c.keeps + len(c.Old.Migrations) - 1 - i)",
	}, {
		Name: "ledger: convert may lose a field",
		File: "scripting/internal/language/levels.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "rule.Loss(c.Name, row.Val, again)",
		New:  "rule.Loss(c.Name, again, again)",
	}, {
		Name: "ledger: migrate may lose a row",
		File: "scripting/internal/takeover/losses.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "if f := losses.refusal(); f != nil {",
		New:  "if f := losses.refusal(); false {",
	}, {
		Name: "ledger: a reverse may leave a timer",
		File: "scripting/internal/takeover/losses.go", Package: behaviour,
		Test: "TestNoLossWithoutAName",
		Old:  "case added > 0 && !p.m.IsOneWay:",
		New:  "case false:",
	}, {
		Name: "ledger: a rollback may lose anything",
		File: "scripting/internal/takeover/migrations.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "if !c.IsRollback {",
		New:  "if true {",
	}, {
		Name: "ledger: a row from after the trial may lose a field",
		File: "scripting/internal/language/levels.go", Package: behaviour,
		Test: "TestTrialFindsWhatTheStepsWouldLose",
		Old:  "case loss == nil:",
		New:  "case true:",
	}, {
		Name: "ledger: a push drops a collection that has data",
		File: "scripting/internal/takeover/dropped.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "case c.IsRollback || discards.Has(was.Name) || live.Len(number) == 0:",
		New:  "case true:",
	}, {
		Name: "ledger: a push drops the expiry of rows",
		File: "scripting/internal/takeover/dropped.go", Package: behaviour,
		Test: "TestCollectionWithDataStaysDeclared",
		Old:  "if x.Expires ||",
		New:  "if true ||",
	}, {
		Name: "ledger: a discarded collection is only hidden",
		File: "scripting/internal/takeover/dropped.go", Package: behaviour,
		Test: "TestCollectionWithDataStaysDeclared",
		Old:  "if isDropped ||",
		New:  "if isDropped && false ||",
	}, {
		Name: "ledger: a migration adds rows to an empty machine",
		File: "scripting/internal/takeover/migrations.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "if !p.m.Migrates || p.m.Since != 0 {",
		New:  "if true {",
	}, {
		Name: "ledger: a new value has its initial value during migrations",
		File: "scripting/internal/takeover/change.go", Package: ledgerSim,
		Test: "TestDeploysAgainstAModel",
		Old:  "c.resumeConversions()",
		New: `c.resumeConversions()
			for i, x := range s.Collections {
				if x.Single && !slices.Contains(had, x.Name) {
					space.Set(i, s.Single, x.Initial)
				}
			}`,
	}, {
		Name: "ledger: migrate sees the convert of a later migration",
		File: "scripting/internal/script/levels.go", Package: ledgerSim,
		Test: "TestDeploysOnALargeMap",
		Old:  "return len(s.Migrations) - s.Unapplied",
		New:  "return len(s.Migrations)",
	}, {
		Name: "ledger: a write during a conversion records no level",
		File: "scripting/internal/language/convert.go", Package: ledgerSim,
		Test: "TestDeploysOnALargeMap",
		Old:  "s.Space.Set(at, key, s.LevelMark(s.CallLevel()))",
		New:  "_ = at",
	}, {
		Name: "ledger: the list grows during a conversion",
		File: "scripting/internal/takeover/conversions.go", Package: ledgerSim,
		Test: "TestDeploysOnALargeMap",
		Old:  "!c.allows(&x, now)",
		New:  "!c.allows(&x, now) && false",
	}, {
		Name: "ledger: a rollback forgets the rows that steps have converted",
		File: "scripting/internal/takeover/migrations.go", Package: ledgerSim,
		Test: "TestDeploysOnALargeMap",
		Old:  "c.markConvertedRows()",
		New:  "_ = c",
	}, {
		Name: "ledger: a rollback reverts any number of rows",
		File: "scripting/internal/takeover/conversions.go", Package: ledgerSim,
		Test: "TestDeploysOnALargeMap",
		Old:  "if rows <= deploy.MaxInEntry {",
		New:  "if true {",
	}, {
		Name: "ledger: --assume keeps the history",
		File: "scripting/internal/takeover/change.go", Package: behaviour,
		Test: "TestListsMustAgree",
		Old:  `c.Next.IsFirst || c.Assume != ""`,
		New:  "c.Next.IsFirst",
	}, {
		Name: "undo: the plan does not count the timers that have run since",
		File: "scripting/replay/undo_events.go", Package: "scripting/replay",
		Test: "TestUndoPlanCountsTheTimersAndAnswersSince",
		Old:  "u.report.TimersSince++",
		New:  "_ = u",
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
		Name: "rollback: the template goes back although a tenant has failed",
		File: "cli/internal/cmd/script/rollout.go", Package: "cli/internal/cmd/script",
		Test: "TestTemplateGoesBackLastAndOnlyWithAllTenants",
		Old:  "if !r.fleet.Run(ctx, step, others, r.applyOne) {",
		New:  "if !r.fleet.Run(ctx, step, others, r.applyOne) && false {",
	},
}
