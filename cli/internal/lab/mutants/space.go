package main

// spacePath is the directory of the code that keeps the reserve of a disk.
const spacePath = "plugins/internal/space/"

// space breaks the rules that a machine cannot take the disk from the others, and that a full disk
// has a way out.
var space = []Mutant{
	{
		Name: "space: the leader admits all growth",
		File: spacePath + "admit.go",
		Test: "TestWhichDiskRefusesAMachine", Package: "plugins/internal/space",
		Old: "\tif full == nil {\n\t\tg.admitted.now",
		New: "\tif true {\n\t\tg.admitted.now",
	}, {
		Name: "space: the leader knows only its own disk",
		File: spacePath + "inbox.go", Parts: "space",
		Old: "k.reports[m.From] = heard[room]{r, reportRounds}",
		New: "k.reports[m.From] = heard[room]{r, 0}",
	}, {
		Name: "space: deletions are refused like growth",
		File: spacePath + "admit.go", Package: "plugins/internal/space",
		Test: "TestSmallDeletionsGoOnAndRefusalsAdviseWhatWorks",
		Old:  "return effect(m.ExpectedGrowth(c.Data))",
		New:  "return max(grows, effect(m.ExpectedGrowth(c.Data)))",
	}, {
		Name: "space: waiting commands escape the quota",
		File: "plugins/server/internal/guard/waiting.go", Package: "cli/internal/lab/whole",
		Test: "TestWaitingCommandsKeepToTheQuota",
		Old:  "if u.waiting > 0 && u.waiting+c.bytes > q.Bytes {",
		New:  "if u.waiting < 0 && u.waiting+c.bytes > q.Bytes {",
	}, {
		Name: "space: a call allocates beyond its bound",
		File: "scripting/allowance.go", Package: "scripting",
		Test: "TestCallAllocatesOnlyWhatItsBoundAllows",
		Old:  "Bytes: min(b.declared.Bytes, max(b.left.call, 1))",
		New:  "Bytes: b.declared.Bytes",
	}, {
		Name: "space: a route is taken for a deletion",
		File: "scripting/growth.go", Test: "TestGrowthOfEachRouteIsWatched", Package: "scripting",
		Old: "o.route.RouteSpec != nil",
		New: "false",
	}, {
		Name: "space: no snapshot follows deletions",
		File: spacePath + "relief.go", Parts: "space",
		Old: "if !isShort || u.LogBytes == 0 {",
		New: "if !isShort || u.LogBytes >= 0 {",
	}, {
		Name: "space: a node on a full disk opens no port",
		File: "plugins/server/waiting.go", Parts: "fill-kv",
		Old: "if w.server != nil {\n\t\treturn nil",
		New: "if w.server == nil {\n\t\treturn nil",
	},
}
