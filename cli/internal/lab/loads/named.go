package loads

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// namedLoad is a ledger on a named machine, whose writes make outside calls.
type namedLoad struct {
	machine  *whole.Machine // the present one; a restore may change its name
	clients  *rules.Named
	bankAddr string // of the service bank
	restores int
	isPaused bool // the machine waits for calls resume
	isBeside bool // the machine that it is a copy of still runs
}

// named returns that load, and the restores and the recovery of its machine.
func named() []whole.Part {
	l := new(namedLoad)
	resuming := whole.Strike{Name: "resume calls", Weight: 4, AtRest: true, Begin: l.resumeAtRest}
	return []whole.Part{{
		Name: "named", Kind: whole.Work, Odds: 25, Entrances: rules.Entrances(),
		Needs:   []whole.Trait{whole.Kept, whole.ExactClocks},
		Causes:  []string{"calls_fail", "call_fails"},
		Prepare: l.prepare,
		Configure: func(_ *whole.World, c *server.Config) {
			whole.AddService(c, "bank",
				server.Service{URL: "http://" + l.bankAddr, Timeout: rules.ServiceTime})
		},
		Start: l.start, Strikes: []whole.Strike{resuming},
	}, {
		Name: "machine-restores", Kind: whole.Command, Odds: 12, Requires: []string{"named"},
		Causes: []string{"calls_paused"},
		Strikes: []whole.Strike{
			l.copying("restore in place", 8, l.restoreInPlace),
			l.copying("restore beside", 8, l.restoreBeside),
		},
	}, {
		Name: "machine-recoveries", Kind: whole.Command, Odds: 16, Requires: []string{"named"},
		Causes:  []string{"calls_paused"},
		Prepare: func(w *whole.World) { w.Options.Nodes = max(w.Options.Nodes, 5) }, // two are lost
		Strikes: []whole.Strike{l.copying("recover a machine", 16, l.recover)},
	}}
}

// prepare places the machine. The default one would not do, since it cannot be dropped.
func (l *namedLoad) prepare(w *whole.World) {
	l.bankAddr = w.NewAddr()
	at := slices.IndexFunc(w.Parts, func(p whole.Part) bool { return p.Name == "named" })
	e := w.Parts[at].Entrances[0]
	l.machine = w.PlaceNamed("named", rules.WithEntrance(rules.NamedScript(), e))
	l.machine.Entrance, l.machine.HasRoutes = e, e.UsesRoutes()
}

func (l *namedLoad) start(w *whole.World) whole.Load {
	c := w.Create(l.machine)
	if w.BackupDir != "" {
		c.BackupDir = filepath.Join(w.BackupDir, w.Name())
	}
	clients, err := rules.StartNamed(c, w.Truth, l.machine.Name, l.group(w).History.ID)
	w.Check(err)
	w.Cleanup(w.Serve(l.bankAddr, clients))
	w.Cleanup(clients.Stop)
	l.clients = clients
	return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
		l.resume(w)
		return clients.Finish().Check()
	}}
}

// group waits for rest, and returns the machine as the directory has it.
func (l *namedLoad) group(w *whole.World) *directory.Group {
	g := w.Rest().Find(l.machine.Name, directory.Ready)
	if g == nil {
		w.Check(fmt.Errorf("there is no machine %s", l.machine.Name))
	}
	return g
}

// resume lets the machine send its calls, if they are paused. There must be no fault.
func (l *namedLoad) resume(w *whole.World) {
	if l.isPaused {
		w.Note("resume the calls of %s", l.machine.Name)
		w.Check(l.clients.Resume(l.isBeside))
		l.isPaused = false
	}
}

func (l *namedLoad) resumeAtRest(w *whole.World) bool {
	if !l.isPaused || w.Truth.LacksRoom() {
		return false
	}
	l.resume(w)
	return true
}
