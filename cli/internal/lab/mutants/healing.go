package main

const (
	reconcilePath = "plugins/server/internal/groups/reconcile/"
	replacePath   = "plugins/server/internal/groups/placement/replace.go"
)

// healing breaks the moves off silent nodes, each for one checker or scenario of machinesim.
var healing = []Mutant{
	{
		Name: "healing: replicas move after half the time",
		File: reconcilePath + "silent.go", Package: machinesim, Violates: "silence",
		Old: "r.now-since >= r.config.ReplaceAfter", New: "r.now-since >= r.config.ReplaceAfter/2",
	}, {
		Name: "healing: a leader counts the silence of its earlier terms",
		File: reconcilePath + "coordinator.go", Package: machinesim, Violates: "silence",
		Old: "clear(r.silent)", New: "_ = r.silent",
	}, {
		Name: "healing: a zone gains a majority",
		File: replacePath, Package: machinesim, Violates: "zones",
		Old: "2*gets > len(on)", New: "gets > len(on)",
	}, {
		Name: "healing: a replica takes no memory",
		File: replacePath, Package: machinesim, Violates: "room",
		Old: "to := l.best(on, from, need, barred...)",
		New: "to := l.best(on, from, Need{Bytes: need.Bytes}, barred...)",
	}, {
		Name: "healing: a replica takes no disk space",
		File: replacePath, Package: machinesim, Violates: "room",
		Old: "to := l.best(on, from, need, barred...)",
		New: "to := l.best(on, from, Need{Memory: need.Memory}, barred...)",
	}, {
		Name: "healing: a machine without a majority moves",
		File: reconcilePath + "heal.go", Package: machinesim, Violates: "copies",
		Old: "case !hasMajority:", New: "case false:",
	}, {
		Name: "healing: a node that returns deletes the last copy",
		File: reconcilePath + "replicas.go", Package: machinesim, Violates: "copies",
		Old: "hasRecord && r.mayBeLastCopy(g):", New: "hasRecord && false:",
	}, {
		Name: "healing: a silent replica is only removed",
		File: replacePath, Package: machinesim, Violates: "voters",
		Old: "slices.Sort(ids)",
		New: "ids = slices.DeleteFunc(ids, func(id core.NodeID) bool { return id == to.ID })",
	}, {
		Name: "healing: a swap only demotes",
		File: replaceFile, Package: machinesim, Violates: "strength",
		Old: "Node: step.By, Now: true}", New: "Node: step.By}",
	}, {
		Name: "healing: a machine stays on its dead leader",
		File: reconcilePath + "heal.go", Package: machinesim, Violates: "heals",
		Old: "case d.HasLost(g.Replicas):", New: "case d.HasLost(g.Replicas) || g.Leader == id:",
	}, {
		Name: "healing: a move waits for its dead target",
		File: reconcilePath + "heal.go", Package: machinesim, Violates: "heals",
		Old: "!slices.Contains(arrivals, id) {", New: "true {",
	}, {
		Name: "healing: a move that was repaired waits for its first target",
		File: reconcilePath + "stalls.go", Package: machinesim,
		Test: "TestHealReplacesATargetFromBeforeARepair",
		Old:  "g.Epoch > g.Settled+1", New: "g.From == nil",
	}, {
		Name: "healing: a plan waits for its dead target",
		File: reconcilePath + "starts.go", Package: machinesim, Test: "TestHealBesideAPlanThatIsStuck",
		Old: " || r.isGone(m.To):", New: ":",
	}, {
		Name: "healing: the new replica votes beside the silent one",
		File: reconcilePath + "swap.go", Package: machinesim,
		Test: "TestHealKeepsAMajorityWhenItsTargetDies",
		Old:  "replaceable(s, target) != 0", New: "false",
	},
}
