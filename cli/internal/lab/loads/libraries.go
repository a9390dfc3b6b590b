package loads

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
)

const librariesSays = "Replicas that have applied the same entries have the same state. No " +
	"script with a library is installed while a member lacks it. Only a node without the library " +
	"stops, and it names the library. Once all nodes have it, such a script can be pushed."

// libraryLoad pushes scripts with and without a library, which the program of one node may lack.
type libraryLoad struct {
	*whole.World
	machine  *whole.Machine
	judge    *rules.Judge
	programs whole.Programs
	odd      core.NodeID   // the node with another program; zero: none
	program  whole.Program // of that node
	mustRun  bool          // it has no replica that needs the library
	states   map[core.Index]string
}

func libraries() []whole.Part {
	l := new(libraryLoad)
	p := l.part("libraries", 15)
	p.Prepare = func(w *whole.World) {
		if w.Keeps(whole.SameMembers) {
			l.machine = w.Place(p.Name, whole.Stamping(1, false))
		} else { // if the default machine needs a library, a node can join only as a learner
			l.machine = w.PlaceNamed(p.Name, whole.Stamping(1, false))
		}
	}
	p.Strikes = append(p.Strikes,
		whole.Strike{Name: "run another program", Weight: 25, AtRest: true, Begin: l.runOtherProgram})
	return []whole.Part{p}
}

// part returns what the loads of libraries have in common.
func (l *libraryLoad) part(name string, odds int) whole.Part {
	changeScripts := func(*whole.World) bool {
		l.Tell("change the script of " + l.machine.Name)
		l.steps(3, l.push, l.push, l.rollback, l.add)
		return true
	}
	return whole.Part{
		Name: name, Kind: whole.Work, Odds: odds, OnlyBecause: "its subject is the push of a script",
		Needs:     []whole.Trait{whole.Kept},
		Claims:    []string{"the programs of the nodes"},
		Configure: func(_ *whole.World, c *server.Config) { l.programs.Configure(c) },
		Start:     l.start,
		Strikes:   []whole.Strike{{Name: "change scripts", Weight: 5, Begin: changeScripts}},
	}
}

func (l *libraryLoad) start(w *whole.World) whole.Load {
	l.World, l.judge = w, w.Judge("libraries", librariesSays)
	l.states = map[core.Index]string{}
	w.Create(l.machine)
	return whole.Load{Finish: func() []rules.Verdict {
		l.finish()
		return nil
	}}
}

// steps takes n random steps, and compares the replicas after each.
func (l *libraryLoad) steps(n int, steps ...func()) {
	for range n {
		whole.Pick(l.World, steps...)()
		l.Pass(l.Between(0, time.Second/2))
		l.compare()
		l.reap()
	}
}

// runOtherProgram restarts a node with another program, and changes scripts. That node may stop at
// any time, which other parts do not expect. So the strike brings its own faults, and leaves the
// node killed, with the right program.
func (l *libraryLoad) runOtherProgram(w *whole.World) bool {
	if w.Truth.LacksRoom() { // a push may be refused
		return false
	}
	l.install(whole.Pick(w, nil, nil, []bool{true}, []bool{true, false}, []bool{true, false}))
	id := w.Shuffled()[0]
	w.Unsettle("run another program")
	l.restartWith(id, whole.Pick(w, whole.WithoutLibrary, whole.OtherLibrary))
	l.steps(6, l.push, l.push, l.push, l.rollback, l.rollback, l.add, l.add, l.disturb)
	l.Pass(0)
	l.reap()
	faults.End(w, "end the other program", rules.Killed, id)
	l.programs.Set(id, whole.WithLibrary)
	l.odd = 0
	return true
}

// restartWith kills a node, and starts it with a program.
func (l *libraryLoad) restartWith(id core.NodeID, program whole.Program) {
	faults.End(l.World, "replace a program", rules.Killed, id)
	l.odd, l.program = id, program
	l.programs.Set(id, program)
	l.Node(id).State = rules.Running
	l.Tell(fmt.Sprintf("the program of node %d %s", id, program))
	if err := l.Host(id).TryStart(); err != nil {
		l.stopped(err)
	}
	l.Pass(2 * time.Second)
	l.reap()
}

// disturb isolates a node, or kills one that has the library while all run.
func (l *libraryLoad) disturb() {
	id := l.Shuffled()[0]
	if l.Rand.IntN(2) == 0 && id != l.odd && len(l.answering()) == len(l.IDs()) {
		faults.End(l.World, "kill one", rules.Killed, id)
	} else if l.Truth.Cuts == nil {
		faults.Cut(l.World, "isolate one", []core.NodeID{id}, l.IDs())
	}
}

// answering returns the members that run.
func (l *libraryLoad) answering() []core.NodeID {
	return slices.DeleteFunc(l.IDs(), func(id core.NodeID) bool {
		return l.Node(id).State != rules.Running || l.Host(id).Node == nil
	})
}

// reap judges the node that may stop, if it has. The rule steps covers the others.
func (l *libraryLoad) reap() {
	if l.odd == 0 || l.mustRun {
		return
	}
	if err := l.Host(l.odd).Reap(); err != nil {
		l.stopped(err)
	}
}

func (l *libraryLoad) stopped(err error) {
	l.judge.Holds("stops", errors.Is(err, scripting.ErrLibrary) &&
		strings.Contains(err.Error(), "stamp v1"), "node %d has stopped: %v", l.odd, err)
	l.Node(l.odd).State = rules.Killed
	l.Tell(fmt.Sprintf("node %d has stopped: %v", l.odd, err))
}

// finish pushes a script with the library, which all nodes have.
func (l *libraryLoad) finish() {
	l.install([]bool{true})
	l.Rest()
	l.Await("the replicas of "+l.machine.Name+" catch up", func() error {
		if indexes := l.compare(); len(indexes) != len(l.IDs()) || len(slices.Compact(indexes)) != 1 {
			return fmt.Errorf("they answer at %v", indexes)
		}
		return nil
	})
}
