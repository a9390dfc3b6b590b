package diagnose

import (
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

var causeFewReplicas = declareCause(cause{
	name: "few_replicas", severity: Warning, subject: subjectMachines,
	page:    "docs/operate/machines.md#placement",
	scope:   ofMachine,
	meaning: "A machine waits for nodes that can take its missing replicas.",
})

// fewReplicas detects machines that have yet to get the replicas that they want. It leaves a
// machine to the other rules while its number of replicas cannot be changed.
func fewReplicas(v *View) []Finding {
	f, d := newMerged(Warning, causeFewReplicas), v.census.Directory
	var accept []Step
	least := core.MaxMembers // the lowest wanted number
	for _, m := range v.machines {
		g := m.group
		if len(g.Replicas) >= g.Wanted || v.isPostponed(g) ||
			!v.isLed() || m.Leader == nil || g.IsMoving() || d.HasLost(g.Replicas) {
			continue
		}
		f.add(g.Name, nil, "it has %s, on %s, and should have %d",
			english.Plural(len(g.Replicas), "replica", ""), nodeNames(g.Replicas), g.Wanted)
		least = min(least, g.Wanted)
		if len(g.Replicas)%2 == 1 && len(accept) < maxAdvised {
			accept = append(accept, run("tidelock machine set %s --replicas %d", g.Name, len(g.Replicas)))
		}
	}
	return f.end("too few replicas of %s", func(string) {
		f.saw("a machine gets its replicas by itself, once enough nodes run that have the capacity")
		if v.undrained() < least {
			f.advise(addNode())
		} else {
			f.advise(do(actWait, "wait until all nodes run, and the replicas have moved"))
			f.adviseIf(persists(), addNode())
		}
		if accept != nil {
			f.adviseIf(when(ifChosen, nil, "fewer replicas are enough"), accept...)
		}
	})
}

// isPostponed reports whether the wanted replicas of a machine wait for the cluster to grow.
func (v *View) isPostponed(g *directory.Group) bool {
	return g.WantedLater && v.undrained() < g.Wanted
}

// undrained returns the number of members that are not drained.
func (v *View) undrained() int {
	return len(slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		n, _ := v.census.Directory.Node(r.ID)
		return r.Member == nil || n.Draining
	}))
}
