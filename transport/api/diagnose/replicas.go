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
	meaning: "A machine has fewer replicas than it should have.",
})

// fewReplicas detects machines that were given fewer replicas than they should have. It leaves a
// machine to the other rules while its number of replicas cannot be changed.
func fewReplicas(v *View) []Finding {
	f, d := newMerged(Warning, causeFewReplicas), v.census.Directory
	var grow, accept []Step
	least := core.MaxMembers // the lowest wanted number
	growsItself, isRecovered := false, false
	for _, m := range v.machines {
		g := m.group
		if len(g.Replicas) >= g.Wanted || v.isPostponed(g) ||
			!v.isLed() || m.Leader == nil || g.IsMoving() || d.HasLost(g.Replicas) {
			continue
		}
		f.add(g.Name, nil, "it has %s, on %s, and should have %d",
			english.Plural(len(g.Replicas), "replica", ""), nodeNames(g.Replicas), g.Wanted)
		least = min(least, g.Wanted)
		isRecovered = isRecovered || g.Grows
		if g.Wanted <= v.room() && len(grow) < maxAdvised {
			grow = append(grow, setReplicas(g.Name, g.Wanted))
		}
		if g.Wanted == len(g.Replicas)+1 && !g.WantedLater {
			growsItself = true
		} else if len(accept) < maxAdvised {
			accept = append(accept, setReplicas(g.Name, (len(g.Replicas)-1)|1))
		}
	}
	return f.end("too few replicas of %s", func(string) {
		if growsItself {
			f.saw("a machine that was created while a node was down gets its last replica by itself, " +
				"once a node can take it")
		}
		if isRecovered {
			f.saw("a recovered machine gets its replicas back by itself, once nodes can take them all")
		}
		switch {
		case grow != nil:
			f.advise(grow...)
		case v.undrained() < least:
			f.advise(addNode(), askAgain("when the new node runs"))
		default: // a node is down, or has not announced itself yet
			f.advise(askAgain("when all nodes run"))
		}
		if accept != nil {
			f.adviseIf(when(ifChosen, nil, "fewer replicas are enough"), accept...)
		}
	})
}

// setReplicas returns the command that chooses the number of replicas of a machine.
func setReplicas(name string, n int) Step {
	return run("tidelock machine set %s --replicas %d", name, n)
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
