package main

// functions breaks the rule about the statistics of functions, and the findings about them.
var functions = []Mutant{
	{
		Name: "functions: the commands of all replicas are added up",
		File: "scripting/internal/stats/report.go", Parts: "statistics", Rule: "functions",
		Old: "if f.Kind.IsLogged() && r != longest {",
		New: "if false {",
	}, {
		Name: "functions: a replay is counted",
		File: "scripting/internal/stats/recorder.go", Package: behaviour,
		Test: "TestRecorderCountsNoEntryTwice",
		Old:  "c.index == 0 || c.index > r.replayed",
		New:  "true",
	}, {
		Name: "functions: crashes outlast a push",
		File: "scripting/internal/stats/recorder.go", Parts: "statistics", Rule: "functions",
		Old: "\t\tw.health = w.health.next(r.timeOf(k.kind, r.now.Load()))\n",
		New: "",
	}, {
		Name: "functions: each replica's copy of a line is shown",
		File: "scripting/internal/stats/lines.go", Parts: "statistics", Rule: "functions",
		Old: "line.Index <= next.Index && !seen[id]",
		New: "line.Index <= next.Index",
	}, {
		Name: "functions: a refusal is a crash",
		File: "scripting/internal/script/count.go", Parts: "statistics", Rule: "functions",
		Old: "case f.Code != Error && f.Code != Limit:",
		New: "case false:",
	}, {
		Name: "functions: a new leader ignores how long a call has failed",
		File: "plugins/server/internal/web/outbox/caller.go", Parts: "statistics",
		Rule: "functions",
		Old:  "if call.Queued < c.ledSince-inheritedAge.Milliseconds() {",
		New:  "if false {",
	}, {
		Name: "functions: cluster why ignores the crashes",
		File: "transport/api/diagnose/functions.go", Parts: "statistics", Rule: "functions",
		Old: "v.isCurrent(r, c) {",
		New: "false {",
	}, {
		Name:    "functions: a dropped call is still reported",
		File:    "plugins/server/internal/web/outbox/attempts.go",
		Package: "plugins/server/internal/web/outbox",
		Test:    "TestFailingCallIsKeptWhileOthersSucceed",
		Old:     "\tif e := a.byID[id]; e != nil {\n\t\ta.remove(e)\n",
		New:     "\tif e := a.byID[id]; e != nil && e.Value.(*sentCall).count == 0 {\n\t\ta.remove(e)\n",
	},
}
