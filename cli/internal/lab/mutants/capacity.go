package main

// capacitysim is the package that simulates nodes which run out of memory and disk.
const capacitysim = "plugins/sim/internal/capacitysim"

// fullNodes breaks the promises of docs/operate/capacity.md, each for one checker of capacitysim.
var fullNodes = []Mutant{
	{
		Name: "capacity: a stalled replica takes a state that does not fit",
		File: spacePath + "gate.go", Package: capacitysim, Violates: "fits",
		Old: "case r.memory.limit == 0 ||", New: "case r.memory.limit >= 0 ||",
	}, {
		Name: "capacity: the disks refuse nothing",
		File: spacePath + "view.go", Package: capacitysim, Violates: "fits",
		Old: "return r == nil || r.free-d.written >= r.needs(d.effect, d.size)", New: "return true",
	}, {
		Name: "capacity: growth is refused at a third of the memory",
		File: spacePath + "memory_room.go", Package: capacitysim, Violates: "growth",
		Old: "return r.limit*2/3 - size/8", New: "return r.limit/3 - size/8",
	}, {
		Name: "capacity: one node without memory refuses growth for all",
		File: spacePath + "memory_admit.go", Package: capacitysim, Violates: "growth",
		Old: "return !t.byMajority || v.rooms[id].isSpent(0) && !t.isReleased(id)", New: "return true",
	}, {
		Name: "capacity: a full machine refuses deletions",
		File: spacePath + "admit.go", Package: capacitysim, Violates: "deletions",
		Old: "return effect(m.ExpectedGrowth(c.Data))", New: "return grows",
		With: &Mutant{File: spacePath + "bound.go", Old: "if unit == 0 ||", New: "if unit >= 0 ||"},
	}, {
		Name: "capacity: a stalled replica asks for no snapshot",
		File: spacePath + "gate.go", Package: capacitysim, Violates: "catch-up",
		Old: "if !isStuck || !helps ||", New: "if true || !isStuck || !helps ||",
	}, {
		Name: "capacity: a replica is excluded although the others have no more room",
		File: spacePath + "majority.go", Package: capacitysim, Violates: "equal",
		Old: "!isVoter(m) || p.hasMajority(replaces)", New: "true || p.hasMajority(replaces)",
	},
}
