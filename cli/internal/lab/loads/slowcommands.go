package loads

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// slowScript has a command that takes slowTime on each replica: see slowPrinter.
	slowScript = `local runs = state.value("runs", 0)
return { name = "slow", version = 1, commands = {
  run = function() print("` + slowLine + `") runs:set(runs:get() + 1) end } }`
	slowLine = "a slow command"
	slowTime = 300 * time.Millisecond

	// maxReplay is the work that a start may repeat.
	maxReplay = 10 * time.Second
	// slowCalls is the number of calls of each machine between two starts. It takes two such turns
	// to exceed maxReplay, and no machine has half of it.
	slowCalls = 7
)

// slowLoad runs slow commands on several machines, and measures what a start repeats of them.
type slowLoad struct {
	machines [3]*whole.Machine
	isSlow   atomic.Bool // other strikes do not expect slow machines
	printers sync.Map    // the newest *slowPrinter by core.NodeID
}

// slowPrinter is the scripting.Printer of one process. It lets slowLine take time.
type slowPrinter struct {
	load  *slowLoad
	lines atomic.Int64
}

// Accepts implements scripting.Printer.
func (*slowPrinter) Accepts(bool) bool { return true }

// Print implements scripting.Printer.
func (p *slowPrinter) Print(line scripting.Output) {
	if line.Text == slowLine && p.load.isSlow.Load() {
		time.Sleep(slowTime)
		p.lines.Add(1)
	}
}

// slowCommands returns that load.
func slowCommands() []whole.Part {
	l := new(slowLoad)
	hasStruck := false // the commands of an earlier strike may have been replayed in no time since
	return []whole.Part{{
		Name: "slow-commands", Kind: whole.Work, Odds: 8,
		OnlyBecause: "a start replays the same entries, whichever entrance has brought them",
		Needs:       []whole.Trait{whole.Kept, whole.LargeDisks},
		Prepare: func(w *whole.World) {
			for i := range l.machines {
				l.machines[i] = w.PlaceNamed(fmt.Sprint("slow", i), slowScript)
			}
		},
		Configure: func(_ *whole.World, c *server.Config) {
			p := &slowPrinter{load: l}
			l.printers.Store(c.ID, p)
			c.Development.Printer = p
		},
		Start: func(w *whole.World) whole.Load {
			for _, m := range l.machines {
				w.Create(m)
			}
			return whole.Load{}
		},
		Strikes: []whole.Strike{{
			Name: "kill a node between slow commands", Weight: 30, AtRest: true,
			Begin: func(w *whole.World) bool {
				if hasStruck || w.Truth.LacksRoom() || w.IsSlow {
					return false
				}
				hasStruck = true
				l.strike(w)
				return true
			},
		}},
	}}
}

// strike kills one node twice, each time after slow commands.
func (l *slowLoad) strike(w *whole.World) {
	w.Unsettle("commands are slow")
	l.isSlow.Store(true)
	defer l.isSlow.Store(false)
	id := awaitLeader(w, l.machines[0].Name)
	for range 2 {
		for n := range slowCalls * len(l.machines) {
			name := l.machines[n%len(l.machines)].Name
			w.Await("a slow command", func() error {
				_, err := w.CallOn(awaitLeader(w, name), name, "run")
				return err
			})
		}
		faults.End(w, "kill a node", rules.Killed, id)
		faults.Restart(w, id)
		replayed := l.awaitReplay(w, id)
		w.Note("node %d has replayed %v of work", id, replayed)
		w.Judge("replay", "A start replays at most about 10 s of work, for all machines together.").
			Holds("starts", replayed <= maxReplay, "node %d has replayed %v of work", id, replayed)
	}
}

// awaitReplay returns the time that a node has spent on slow commands since its start, once it has
// run none for a while.
func (l *slowLoad) awaitReplay(w *whole.World, id core.NodeID) time.Duration {
	found, _ := l.printers.Load(id)
	lines := &found.(*slowPrinter).lines
	for _, m := range l.machines {
		awaitLeader(w, m.Name)
	}
	for before := int64(-1); lines.Load() > before; {
		before = lines.Load()
		w.Pass(4 * slowTime)
	}
	return time.Duration(lines.Load()) * slowTime
}
