package main

// capacityPath is the directory of the code that guards memory and disk.
const capacityPath = "plugins/server/internal/storage/capacity/"

// space breaks the rules that a machine cannot take the disk from the others, and that a full disk
// has a way out.
var space = []Mutant{
	{
		Name: "space: the leader admits all growth",
		File: capacityPath + "admit_disk.go",
		Test: "TestTranscripts", Package: "plugins/server/internal/storage/capacity",
		Old: "full := a.lackOfDisk(r, want); full == nil {",
		New: "full := a.lackOfDisk(r, want); true {",
	}, {
		Name: "space: the leader knows only its own disk",
		File: capacityPath + "report.go", Parts: "space",
		Old: "heard.disk = &c.disk",
		New: "heard.disk = nil",
	}, {
		Name: "space: deletions are refused like growth",
		File: capacityPath + "command.go", Package: "plugins/server/internal/storage/capacity",
		Test: "TestTranscripts",
		Old:  "return effect(c.Machine.Forecaster.ExpectedGrowth(c.Data))",
		New:  "return grows",
	}, {
		Name: "space: waiting commands escape the quota",
		File: "plugins/server/internal/serving/guard/waiting.go", Package: "cli/internal/lab/whole",
		Test: "TestWaitingCommandsKeepToTheQuota",
		Old:  "&& u.waiting > 0 && u.waiting+c.bytes > q.Bytes {",
		New:  "&& u.waiting < 0 && u.waiting+c.bytes > q.Bytes {",
	}, {
		Name: "space: a call allocates beyond its bound",
		File: "scripting/internal/current/allowance.go", Package: behaviour,
		Test: "TestCallAllocatesOnlyWhatItsBoundAllows",
		Old:  "Bytes: min(b.declared.Bytes, max(b.left.call, 1))",
		New:  "Bytes: b.declared.Bytes",
	}, {
		Name: "space: a route is taken for a deletion",
		File: "scripting/internal/current/growth.go",
		Test: "TestGrowthOfEachRouteIsWatched", Package: behaviour,
		Old: "route.RouteSpec != nil",
		New: "false",
	}, {
		Name: "space: no snapshot follows deletions",
		File: capacityPath + "relief.go", Parts: "space",
		Old: "if !r.isShortOfDisk() || r.LogBytes == 0 {",
		New: "if !r.isShortOfDisk() || r.LogBytes >= 0 {",
	}, {
		Name: "space: a node on a full disk opens no port",
		File: "plugins/server/waiting.go", Parts: "fill-kv",
		Old: "if w.server != nil {\n\t\treturn nil",
		New: "if w.server == nil {\n\t\treturn nil",
	},
}
