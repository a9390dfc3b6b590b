package diagnose

import "github.com/tidelock-raft/tidelock/core"

// fullPercent is the part of its size limit from which a machine is reported.
const fullPercent = 90

// furthest returns the status of the replica that has applied the most, or the zero value.
func (v *View) furthest() (g core.GroupStatus) {
	for _, r := range v.answered() {
		if r.Group.AppliedIndex > g.AppliedIndex {
			g = *r.Group
		}
	}
	return g
}

var causeMachineFull = declareCause(cause{
	name: "machine_full", severity: Warning, subject: subjectCapacity,
	page:    "docs/operate/capacity.md#size-limit",
	scope:   ofMachine,
	meaning: "A machine has 90 % or more of its size limit.",
})

// fullMachines detects machines that are near their size limit, or beyond it.
func fullMachines(v *View) []Finding {
	f := newMerged(Warning, causeMachineFull)
	check := func(name string, g core.GroupStatus) {
		if g.MaxSize != 0 && g.Size*100 >= g.MaxSize*fullPercent {
			f.add(name, nil, "its state has %d bytes, and its limit is %d", g.Size, g.MaxSize)
		}
	}
	check(core.DefaultMachine, v.furthest())
	for _, m := range v.machines {
		check(m.group.Name, m.furthest())
	}
	return f.end("little or no capacity is left under the size limit of %s", func(name string) {
		f.advise(run("tidelock machine set %s --max-size SIZE", name).saying("raise the limit"))
		f.adviseIf(when(ifChosen, nil, "you keep the limit"), do(actFixScript, "delete data"))
	})
}

var causeMachineNotUpgraded = declareCause(cause{
	name: "machine_not_upgraded", severity: Warning, subject: subjectMembers,
	page:  "docs/operate/upgrade.md#enable-the-new-features",
	scope: ofMachine, isTransient: true,
	meaning: "A machine lacks the features of the last upgrade.",
})

// machinesNotUpgraded detects machines below the feature level of the cluster.
func machinesNotUpgraded(v *View) []Finding {
	f, cluster := newMerged(Warning, causeMachineNotUpgraded), v.furthest()
	for _, m := range v.machines {
		var level core.FeatureLevel
		for _, r := range m.answered() {
			level = max(level, r.Group.FeatureLevel)
		}
		if !cluster.Upgrading && level >= core.LevelDirectory && level < cluster.FeatureLevel {
			f.add(m.group.Name, nil, "it is at feature level %d, and the cluster at %d", level,
				cluster.FeatureLevel)
		}
	}
	return f.end("the upgrade has yet to reach %s", func(string) {
		f.advise(do(actSeeOthers, "a machine follows as soon as it has a leader: see the other findings"),
			run("tidelock cluster upgrade"))
	})
}
