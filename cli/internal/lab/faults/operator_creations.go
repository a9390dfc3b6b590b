package faults

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// creationCheck judges the outcome of a creation.
type creationCheck func(*machine, outcome)

// create creates one or two machines at the same time, and starts their clients. arrange is nil,
// unless the cluster is at rest.
func (f *fleet) create(arrange func(calls bool) creationCheck) bool {
	if !f.makeRoom() {
		return false
	}
	calls := f.Has("partial-service") && f.Rand.IntN(3) > 0
	var machines []*machine
	var lines []string
	for range whole.Pick(f.World, 1, 1, 2) {
		m := f.newMachine(calls)
		machines, lines = append(machines, m), append(lines, "--script "+f.scriptFile(m, 1))
	}
	for i, r := range f.place("create", machines, lines, arrange) {
		if r.err == nil {
			f.startClients(machines[i])
		}
	}
	return true
}

// restore saves a machine, and restores the file under a new name.
func (f *fleet) restore(arrange func(calls bool) creationCheck) bool {
	from, file := f.any(), filepath.Join(f.Dir, "own.snap")
	if from == nil || hasWrongClock(f.World) {
		return false
	}
	saved := f.run("cluster snapshot save --force --on-machine", from.name, file)
	if saved.err == nil && f.makeRoom() {
		f.place("restore", []*machine{f.newMachine(from.calls)}, []string{file}, arrange)
	}
	return true
}

// makeRoom drops a machine if there are too many. It reports false if none may be created, because
// that would take its time from a wrong clock.
func (f *fleet) makeRoom() bool {
	if hasWrongClock(f.World) {
		return false
	}
	if len(f.machines) >= maxMachines {
		f.dropAny()
	}
	return true
}

// place runs machine create or machine restore for some machines at the same time.
func (f *fleet) place(
	verb string, machines []*machine, arguments []string, arrange func(calls bool) creationCheck,
) []outcome {
	f.change(verb, "machines")
	check, calls := creationCheck(func(*machine, outcome) {}), machines[0].calls
	if arrange != nil && !f.Truth.LacksRoom() {
		check = arrange(calls)
	}
	var at string
	for _, n := range f.Truth.Nodes {
		if calls && f.offers[n.ID].hasService { // the others refuse the script
			at = "--endpoints " + n.API
		}
	}
	outcomes := make([]outcome, len(machines))
	var running sync.WaitGroup
	for i, m := range machines {
		after := f.Between(0, 20*f.Options.Latency)
		running.Go(func() { // ends with commandTime
			time.Sleep(after)
			outcomes[i] = f.attempt("machine", verb, m.name, arguments[i], "--replicas", m.replicas, at)
		})
	}
	running.Wait()
	for i, m := range machines {
		f.record(outcomes[i])
		check(m, outcomes[i])
		if outcomes[i].err == nil {
			f.Replicas[m.name] = m.replicas
		}
	}
	return outcomes
}

// candidate is a node that may get a replica.
type candidate struct {
	id   core.NodeID
	zone string
	fits bool // it has the services that the machine calls, and space for it
}

// arrange gives placement something to consider on a cluster at rest: a drained node, and a full
// disk or a node that has just come back. It returns the check of the creations that follow.
func (f *fleet) arrange(calls bool) creationCheck {
	ids, w := f.Shuffled(), f.World
	if f.Rand.IntN(3) == 0 || len(f.Rest().Groups) == 0 {
		f.drain(ids[0])
		f.Rest()
	}
	isBack, full, isFull := false, core.NodeID(0), func() bool { return true }
	switch n := f.Rand.IntN(3); {
	case n == 0:
		End(w, "kill a node for a while", rules.Killed, ids[1])
		f.Pass(downTime)
		Restart(w, ids[1])
		isBack = true
	case n == 1 && !calls && !w.Keeps(whole.LargeDisks):
		full, isFull = ids[1], f.fillIntoReserve(ids[1])
	}
	return func(m *machine, r outcome) {
		d, err := f.list()
		if err != nil {
			return
		}
		var nodes []candidate
		for _, id := range f.IDs() {
			if n, _ := d.Node(id); !n.Draining && !f.drains[id] {
				fits := id != full && (!calls || f.offers[id].hasService)
				nodes = append(nodes, candidate{id, cmp.Or(f.offers[id].zone, fmt.Sprint(id)), fits})
			}
		}
		if full == 0 { // a restore needs space
			f.placement().Holds("creations", r.code != directory.CodeInvalid || len(nodes) < m.replicas,
				"%s was refused as invalid, although the nodes %v work", r.line, nodes)
		}
		if g := d.Find(m.name, directory.Ready); g != nil && !isBack && isFull() {
			f.placement().Holds("choices", isBestChoice(g, nodes),
				"%s chose the nodes %v and the leader %d among %+v", r.line, g.Replicas, g.Leader, nodes)
		}
	}
}

// isBestChoice reports whether as many replicas as possible are on nodes that fit, and in as many
// zones, and whether one of those nodes leads.
func isBestChoice(g *directory.Group, nodes []candidate) bool {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n candidate) bool { return !n.fits })
	chosen, leads := 0, len(nodes) == 0
	zones, used := map[string]bool{}, map[string]bool{}
	for _, n := range nodes {
		zones[n.zone], leads = true, leads || n.id == g.Leader
		if slices.Contains(g.Replicas, n.id) {
			chosen, used[n.zone] = chosen+1, true
		}
	}
	want := len(g.Replicas)
	return chosen == min(len(nodes), want) && len(used) == min(len(zones), want) && leads
}
