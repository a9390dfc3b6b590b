package main

// routesPort breaks the port for routes, and the checks of webhooks.
var routesPort = []Mutant{
	{
		Name: "port: the timestamp of a webhook is not checked",
		File: "plugins/server/internal/web/webhook/schemes.go",
		Old:  "case c.isTimed && (",
		New:  "case false && (",
		Test: "TestSignatureAndTimestampAreChecked", Package: "plugins/server/internal/web/webhook",
	}, {
		Name: "port: the guard lets a client send @route",
		File: "plugins/server/internal/serving/guard/check.go",
		Old:  "if isRoute && !c.mayRoute {",
		New:  "if false {",
		Test: "TestNoOtherAPIAcceptsARoute", Package: "plugins/server",
	}, {
		Name: "port: the header with a signature is passed to the script",
		File: "plugins/server/internal/web/routes/exchange.go",
		Old:  "case slices.Contains(x.server.signatures, name):",
		New:  "case slices.Contains(x.server.signatures[:0], name):",
		Test: "TestRoutesPortServesOnlyRoutesAndLeaksNothing", Package: "plugins/server",
	}, {
		Name: "port: visitors have all the memory",
		File: "plugins/server/internal/web/routes/server.go",
		Old:  "n.Budget.Part(int(n.Budget.Limit() / 8 * visitorEighths))",
		New:  "n.Budget",
		Test: "TestModestVisitorsAreServedBesideOneWithManyHosts", Package: "cli/internal/lab/whole",
	}, {
		Name: "port: strangers have no share of the memory",
		File: "plugins/server/internal/web/routes/accounts.go",
		Old:  "_ = x.hold.ChargeTo(",
		New:  "_ = new(core.Hold).ChargeTo(",
		Test: "TestUnfinishedBodiesOfOneHostLeaveMemoryToOthers",

		Package: "plugins/server/internal/web/routes",
	}, {
		Name: "port: idle visitors keep their connections",
		File: "plugins/server/internal/web/routes/server.go",
		Old:  "HasPhases: true",
		New:  "HasPhases: false",
		Test: "TestModestVisitorsAreServedBesideOneWithManyHosts", Package: "cli/internal/lab/whole",
	}, {
		Name: "tables: routes, timers and answers count in no share",
		File: "scripting/internal/effects/shares.go",
		Old:  "level >= core.LevelAccounts",
		New:  "false",
		Test: "TestNoEntranceTakesTheWholeOutbox", Package: "cli/internal/lab/whole",
	}, {
		Name: "tables: many addresses take the whole outbox",
		File: "scripting/internal/effects/accounts.go",
		Old:  "const groupReserve = 7",
		New:  "const groupReserve = 1 << 40",
		Test: "TestNoEntranceTakesTheWholeOutbox", Package: "cli/internal/lab/whole",
	},
}
