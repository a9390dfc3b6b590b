package faults

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// maxMachines bounds the operator's own machines, and so the cost of a seed.
const maxMachines = 3

// ownPrefix begins their names.
const ownPrefix = "own"

// fleet is the operator's own machines, on which it runs the commands that give up data. Each is a
// ledger under the rule writes. World.Replicas has those that are known to exist.
type fleet struct {
	*operator
	machines map[string]*machine // those that may exist
	offers   map[core.NodeID]offer
	names    int             // counts the machines
	versions int             // counts the scripts that were pushed
	verdicts []rules.Verdict // on the clients that have ended
}

// machine is one of a fleet.
type machine struct {
	name     string
	replicas int           // zero: not known
	calls    bool          // its script declares setups.PartialService
	clients  *rules.Writer // nil: none
}

// offer is what placement has to know about a node.
type offer struct {
	zone       string
	hasService bool
}

func (f *fleet) part() whole.Part {
	f.machines, f.offers = map[string]*machine{}, map[core.NodeID]offer{}
	return whole.Part{
		Name: "machines", Odds: 25, Start: f.start,
		Needs:  []whole.Trait{whole.Kept, whole.DefaultLimits}, // it has clients, as a load does
		Causes: []string{"calls_paused"},                       // after a restore or a recovery
		Configure: func(_ *whole.World, c *server.Config) {
			_, has := c.Services[setups.PartialService]
			f.offers[c.ID] = offer{c.Zone, has}
		},
		Strikes: []whole.Strike{
			command("machine create", 2, func() bool { return f.create(nil) }),
			command("machine restore", 1, func() bool { return f.restore(nil) }),
			command("machine drop", 1, f.dropAny),
			atRest(command("machine create at rest", 4, func() bool { return f.create(f.arrange) })),
			atRest(command("machine restore at rest", 1, func() bool { return f.restore(f.arrange) })),
			atRest(command("cluster recover", 2, f.recover)),
		},
	}
}

// start creates up to two machines.
func (f *fleet) start(w *whole.World) whole.Load {
	for range whole.Pick(w, 0, 0, 1, 2, 2) {
		m := f.newMachine(false)
		w.Create(&whole.Machine{Name: m.name, Script: rules.Script(1), Replicas: m.replicas})
		f.startClients(m)
	}
	tell := func(t rules.Truth) {
		for _, m := range f.machines {
			if m.clients != nil {
				m.clients.Tell(t)
			}
		}
	}
	return whole.Load{Tell: tell, Finish: func() []rules.Verdict {
		for _, name := range slices.Sorted(maps.Keys(f.machines)) {
			f.endClients(name, true)
		}
		return f.verdicts
	}}
}

func (f *fleet) newMachine(calls bool) *machine {
	f.names++
	m := &machine{name: fmt.Sprint(ownPrefix, f.names), replicas: 3, calls: calls}
	if f.Rand.IntN(3) == 0 && f.Keeps(whole.ExactClocks) {
		m.replicas = 1 // it would follow a wrong clock, and forget its keys
	}
	f.machines[m.name] = m
	return m
}

// any returns one of the machines, or nil.
func (f *fleet) any() *machine {
	if len(f.machines) == 0 {
		return nil
	}
	return f.machines[whole.Pick(f.World, slices.Sorted(maps.Keys(f.machines))...)]
}

func (f *fleet) startClients(m *machine) {
	m.clients = new(rules.StartWriter(f.Clients(), f.Truth, m.name))
	f.Cleanup(m.clients.Stop)
}

// endClients ends the clients of a machine that may be about to lose its writes.
func (f *fleet) endClients(name string, works bool) {
	if m := f.machines[name]; m != nil && m.clients != nil {
		f.verdicts, m.clients = append(f.verdicts, m.clients.End(works)), nil
	}
}

// rush is Writer.Rush for any machine. It does nothing unless the fleet has clients there.
func (f *fleet) rush(name string) (stop func()) {
	if m := f.machines[name]; m != nil && m.clients != nil {
		return m.clients.Rush()
	}
	return func() {}
}

// reconcile learns from the directory at rest what has become of commands that timed out.
func (f *fleet) reconcile(d *directory.Directory) {
	for name, m := range f.machines {
		switch g := d.Find(name, directory.Ready); {
		case f.Replicas[name] != 0:
		case g == nil:
			delete(f.machines, name)
		case m.replicas == 0:
			f.Replicas[name] = len(g.Replicas)
		default:
			f.Replicas[name] = m.replicas
		}
	}
}

// scriptFile writes a version of the ledger for a machine.
func (f *fleet) scriptFile(m *machine, version int) string {
	text := rules.Script(version)
	if m.calls {
		text = fmt.Sprintf("local outside = service(%q)\n%s", setups.PartialService, text)
	}
	path := filepath.Join(f.Dir, fmt.Sprintf("%s-%d.lua", m.name, version))
	f.Check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (f *fleet) dropAny() bool {
	m := f.any()
	if m != nil {
		_ = f.drop(m.name) // reconcile finds a machine that is left
	}
	return m != nil
}

// drop drops a machine. It succeeds if there is none.
func (f *fleet) drop(name string) error {
	f.change("drop", name)
	f.endClients(name, false)
	delete(f.Replicas, name)
	r := f.run("machine drop --wait 2s --confirm", name, name)
	if r.err != nil && r.code != directory.CodeNotFound {
		f.machines[name].replicas = 0
		return r.err
	}
	return nil
}

// recover recovers a machine of which two replicas look lost, by raft-client or as a Go program
// does.
func (f *fleet) recover() bool {
	m := f.any()
	if m == nil || f.Replicas[m.name] != 3 || !f.Keeps(whole.ExactClocks) {
		return false
	}
	g := f.Rest().Find(m.name, directory.Ready)
	f.change("recover", m.name)
	f.endClients(m.name, true)
	delete(f.Replicas, m.name)
	f.Allow("few_replicas") // the machine has one replica, until it grows
	m.replicas = 0
	ids := holders(f.World, g)
	contact, isReached := f.lose(ids[1:], ids[:1])
	var plan directory.Recovery
	q := directory.Request{Verb: directory.Recover, Name: g.Name, Replicas: 1, Plan: true}
	err := f.request(contact, core.RequestDirectory, q, &plan)
	what := fmt.Sprint("the recovery of ", g.Name, " without ", ids[1:], " at node ", contact)
	if err == nil && f.Rand.IntN(3) == 0 {
		err = f.attempt("cluster recover --replicas 1 --on-machine", g.Name, "--confirm", plan.Confirm,
			"--destroyed", fmt.Sprint(ids[1], ",", ids[2])).err
	} else if err == nil {
		q.Plan, q.Confirm, q.Destroyed = false, plan.Confirm, plan.Lost
		err = f.request(contact, core.RequestDirectory, q, nil)
	}
	f.record(outcome{line: what, err: err})
	f.Heal()
	f.Pass(time.Second)
	f.checkClaim(what, isReached, f.Rest().Group(g.ID) == nil)
	return true
}

// scriptCommands need no argument but the machine.
var scriptCommands = []string{"script rollback", "script cancel", "script upgrade", "calls resume"}

// scripts changes the scripts of the fleet.
func (f *fleet) scripts() whole.Part {
	push := func() bool {
		m := f.any()
		if m == nil {
			return false
		}
		f.versions++
		f.run("script push", f.scriptFile(m, 1+f.versions), "--on-machine", m.name)
		f.run(whole.Pick(f.World, scriptCommands...), "--on-machine", m.name)
		return true
	}
	return whole.Part{
		Name: "scripts", Odds: 10, Requires: []string{"machines"},
		Strikes: []whole.Strike{command("script push", 2, push)},
	}
}
