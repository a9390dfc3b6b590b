package loads

import (
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// libraryMoves has a node without the library throughout the rounds, in which the part moves looks
// for places for replicas. No node may stop.
func libraryMoves() []whole.Part {
	l := new(libraryLoad)
	p := l.part("library-moves", 10)
	p.Requires = []string{"moves"}
	p.Needs = append(p.Needs, whole.SameMembers) // a drain may be refused
	p.Prepare = func(w *whole.World) {
		w.Options.Nodes = max(w.Options.Nodes, 4) // another load may need five
		l.machine = w.PlaceNamed(p.Name, whole.Stamping(1, false))
	}
	p.Start = l.startWithoutLibrary
	return []whole.Part{p}
}

// startWithoutLibrary may use the library, and then takes it from a node without a replica.
func (l *libraryLoad) startWithoutLibrary(w *whole.World) whole.Load {
	l.start(w)
	scripts := whole.Pick(w, nil, []bool{true}, []bool{true, false}, []bool{true, false, false})
	l.install(scripts)
	holds := func(id core.NodeID) bool {
		return slices.Contains(w.Rest().Find(l.machine.Name, directory.Ready).Replicas, id)
	}
	id := slices.DeleteFunc(w.Shuffled(), holds)[0]
	l.replaceProgram(id, whole.WithoutLibrary)
	l.odd, l.program, l.mustRun = id, whole.WithoutLibrary, true
	return whole.Load{Finish: func() []rules.Verdict {
		if scripts != nil {
			l.judge.Holds("placements", !holds(id), "node %d lacks the library, and has a replica", id)
		}
		l.replaceProgram(id, whole.WithLibrary)
		l.odd = 0
		l.finish()
		return nil
	}}
}

// replaceProgram restarts a node of a cluster without faults with a program that can run.
func (l *libraryLoad) replaceProgram(id core.NodeID, program whole.Program) {
	faults.End(l.World, "replace a program", rules.Stopped, id)
	l.programs.Set(id, program)
	faults.Restart(l.World, id)
	l.AwaitVoter(id)
	l.Rest()
}
