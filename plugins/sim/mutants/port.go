package main

// routesPort breaks the port for routes, and the checks of webhooks.
var routesPort = []Mutant{
	{
		Name: "port: the timestamp of a webhook is not checked",
		File: "plugins/server/internal/webhook/schemes.go",
		Old:  "case c.isTimed && (",
		New:  "case false && (",
		Test: "TestSignatureAndTimestampAreChecked", Package: "plugins/server/internal/webhook",
	}, {
		Name: "port: the guard lets a client send @route", File: "plugins/server/internal/guard/check.go",
		Old:  "if isRoute && !c.mayRoute {",
		New:  "if false {",
		Test: "TestNoOtherAPIAcceptsARoute", Package: "plugins/server",
	}, {
		Name: "port: the header with a signature is passed to the script",
		File: "plugins/server/internal/routes/exchange.go",
		Old:  "case slices.Contains(x.server.signatures, name):",
		New:  "case slices.Contains(x.server.signatures[:0], name):",
		Test: "TestRoutesPortServesOnlyRoutesAndLeaksNothing", Package: "plugins/server",
	}, {
		Name:  "port: strangers have no share of the memory",
		File:  "plugins/server/internal/routes/exchange.go",
		Old:   "_ = x.hold.ChargeTo(",
		New:   "_ = new(core.Hold).ChargeTo(",
		Parts: "greedy-shrunk:route", Rule: "memory",
	},
}
