package main

// capacitysim is the package that simulates nodes which run out of memory and disk.
const capacitysim = "plugins/server/sim/internal/capacitysim"

// fullNodes breaks the promises of docs/operate/capacity.md, each for one checker of capacitysim.
var fullNodes = []Mutant{
	{
		Name: "capacity: a stalled replica takes a state that does not fit",
		// The brake would still keep a simulated node within its memory.
		File: capacityPath + "gate.go", Package: "plugins/server/internal/storage/capacity",
		Test: "TestTranscripts",
		Old:  "case r.memory.limit == 0 ||", New: "case r.memory.limit >= 0 ||",
	}, {
		Name: "capacity: a follower applies all that it has stored",
		File: capacityPath + "brake.go", Package: capacitysim, Violates: "fits",
		Old: "case b.limit == 0:", New: "case b.limit >= 0:",
	}, {
		Name: "capacity: the disks refuse nothing",
		File: capacityPath + "disk.go", Package: capacitysim, Violates: "fits",
		Old: "if d == nil {\n\t\treturn true", New: "if true {\n\t\treturn true",
	}, {
		Name: "capacity: growth is refused at a third of the memory",
		File: capacityPath + "thresholds.go", Package: capacitysim, Violates: "growth",
		Old: "Growth = all * 2 / 3", New: "Growth = all / 3",
	}, {
		Name: "capacity: growth needs the disk space of two snapshots",
		File: capacityPath + "disk.go", Package: capacitysim, Violates: "growth",
		Old: "growth := size + min(", New: "growth := 2*size + min(",
	}, {
		Name: "capacity: one node without memory refuses growth for all",
		File: capacityPath + "admit_memory.go", Package: capacitysim, Violates: "growth",
		Old: "return m.memory.isOverLimit(0) && !m.isExcluded", New: "return true",
	}, {
		Name: "capacity: a full machine refuses deletions",
		File: capacityPath + "command.go", Package: capacitysim, Violates: "deletions",
		Old: "return effect(c.Machine.Forecaster.ExpectedGrowth(c.Data))", New: "return grows",
		With: &Mutant{File: capacityPath + "judge.go", Old: "if unit == 0 ||", New: "if unit >= 0 ||"},
	}, {
		Name: "capacity: a stalled replica asks for no snapshot",
		File: capacityPath + "gate.go", Package: capacitysim, Violates: "catch-up",
		Old: "if !isStuck || ", New: "if true || !isStuck || ",
	}, {
		Name: "capacity: a replica is excluded although the others have no more room",
		File: capacityPath + "members.go", Package: capacitysim, Violates: "equal",
		Old: "return !m.isVoter() || r.hasMajority(", New: "return true || r.hasMajority(",
	},
}
