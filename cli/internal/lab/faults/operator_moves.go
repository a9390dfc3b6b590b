package faults

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// moves has the commands that give up no data. They act on the machines of all loads.
func (o *operator) moves() whole.Part {
	return whole.Part{Name: "moves", Odds: 40, Prepare: addSpareNode, Strikes: []whole.Strike{
		command("cluster drain", 3, func() bool { return o.drain(o.anyNode()) }),
		command("cluster drain --cancel", 2, o.cancelDrain),
		command("cluster rebalance", 2, o.rebalance),
		command("cluster transfer", 2, func() bool { return o.transfer(o.anyMachine()) }),
		command("cluster resync", 3, o.resync),
		command("machine set --replicas", 2, o.setReplicas),
		command("cluster snapshot save", 1, o.save),
		atRest(command("cluster resync at rest", 1, o.resyncAtRest)),
		atRest(command("cluster drain to a dead node", 6, o.drainToDeadNode)),
		atRest(command("cluster drain to a full disk", 5, o.drainToFullDisk)),
	}}
}

// namedMachines returns those of all parts, as far as any node that runs knows them.
func (o *operator) namedMachines() []string {
	names := slices.Collect(maps.Keys(o.Replicas))
	for _, n := range o.Truth.Nodes {
		var d directory.Directory
		list := directory.Request{Verb: directory.List, Stale: true}
		if n.State != rules.Running || o.request(n.ID, core.RequestDirectory, list, &d) != nil {
			continue
		}
		for _, g := range d.Groups {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// anyMachine returns a machine of any part, and sometimes the default one.
func (o *operator) anyMachine() string {
	names := o.namedMachines()
	return whole.Pick(o.World, slices.Concat(names, names, []string{core.DefaultMachine})...)
}

// anyNode returns a member; half of the time one that does not run, if there is one.
func (o *operator) anyNode() core.NodeID {
	at := slices.IndexFunc(o.Truth.Nodes, func(n rules.Node) bool { return n.State != rules.Running })
	if o.Rand.IntN(2) == 0 && at >= 0 {
		return o.Truth.Nodes[at].ID
	}
	return whole.Pick(o.World, o.IDs()...)
}

// holder returns a member, and if possible one that runs a replica of a machine.
func (o *operator) holder(name string) core.NodeID {
	ids := o.Shuffled()
	at := slices.IndexFunc(ids, func(id core.NodeID) bool {
		_, has := o.Replica(id, name)
		return has
	})
	return ids[max(at, 0)]
}

// mayBeRestored reports whether a restore could bring back what the operator has taken back.
func (o *operator) mayBeRestored() bool {
	return !o.Keeps(whole.Kept) && len(o.namedMachines()) > 0
}

func (o *operator) drain(id core.NodeID) bool {
	if o.mayBeRestored() {
		return false
	}
	r := o.move("", "cluster drain --wait 2s", id)
	if _, isKnown := o.drains[id]; r.err == nil && !isKnown {
		o.drains[id] = true
	}
	return true
}

func (o *operator) cancelDrain() bool {
	if !o.hasChanged {
		return false
	}
	id := whole.Pick(o.World, append(slices.Sorted(maps.Keys(o.drains)), o.anyNode())...)
	o.drains[id] = false
	o.run("cluster drain --cancel --wait 2s", id)
	return true
}

// rebalance begins moves, and sometimes cancels all.
func (o *operator) rebalance() bool {
	if o.move("", "cluster rebalance --wait 2s").err != nil && o.Rand.IntN(2) == 0 {
		o.run("cluster rebalance --cancel --wait 2s")
	}
	return true
}

func (o *operator) transfer(name string) bool {
	o.move(name, "cluster transfer", o.holder(name), "--on-machine", name)
	return true
}

// setReplicas changes the number of replicas of a machine until the round ends. It leaves alone a
// machine that is not in World.Replicas, whose load follows that number itself.
func (o *operator) setReplicas() bool {
	name, w := o.anyMachine(), o.World
	if o.Replicas[name] == 0 || o.changing != 0 || o.mayBeRestored() {
		return false
	}
	var counts []int
	// An only replica follows a wrong clock, and may outgrow the other disks.
	if o.Replicas[name] > 1 && w.Keeps(whole.ExactClocks) && w.Keeps(whole.LargeDisks) &&
		w.Keeps(whole.DefaultLimits) { // see addSpareNode
		counts = append(counts, 1)
	}
	for n := o.Replicas[name] + 2; n <= len(o.IDs()); n += 2 {
		counts = append(counts, n)
	}
	if counts == nil {
		return false
	}
	o.change("change the replicas of", name)
	n := whole.Pick(w, counts...)
	w.Round.Resizes = append(w.Round.Resizes, whole.Resize{Machine: name, Replicas: n})
	o.run("machine set --wait 2s", name, "--replicas", n)
	return true
}

func (o *operator) save() bool {
	o.run("cluster snapshot save --force", filepath.Join(o.Dir, "operator.snap"),
		whole.Pick(o.World, "--all", "--on-machine "+o.anyMachine()))
	return true
}

// resync replaces the state of some replicas of a machine. If that is the operator's own, clients
// write without a pause.
func (o *operator) resync() bool {
	name := o.anyMachine()
	if m := o.own.any(); m != nil && o.Rand.IntN(2) == 0 {
		name = m.name
	}
	o.change("resync", name)
	for range 3 {
		stop := o.own.rush(name)
		r := o.attempt("cluster resync", o.holder(name), "--on-machine", name)
		stop()
		o.record(r)
		if r.code == "timeout" {
			break
		}
	}
	return true
}

// resyncAtRest repeats a resync, whose attempts wait for the one that is under way.
func (o *operator) resyncAtRest() bool {
	name := o.anyMachine()
	o.change("resync", name)
	id, r := o.holder(name), outcome{code: "timeout"}
	for end := time.Now().Add(whole.Patience); r.code == "timeout" && time.Now().Before(end); {
		r = o.run("cluster resync", id, "--on-machine", name)
	}
	o.running().Holds("resyncs", r.code != "timeout", "%s was not answered", r.line)
	return true
}

// firstMove returns the first move of a drain that would move a replica, if there is one.
func (o *operator) firstMove() (directory.Move, bool) {
	for _, id := range o.Shuffled() {
		var plan struct{ Moves []directory.Move }
		r := o.attempt("cluster drain --plan", id)
		if json.Unmarshal([]byte(r.out), &plan) == nil && len(plan.Moves) > 0 && plan.Moves[0].To != 0 {
			return plan.Moves[0], !o.mayBeRestored()
		}
	}
	return directory.Move{}, false
}

// drainToDeadNode kills the target or the source of a move just before it begins, and then asks for
// other moves.
func (o *operator) drainToDeadNode() bool {
	m, ok := o.firstMove()
	if !ok {
		return false
	}
	End(o.World, "kill a node of a move", rules.Killed, whole.Pick(o.World, m.From, m.To, m.To))
	o.drain(m.From)
	o.rebalance()
	return o.transfer(o.anyMachine())
}

// drainToFullDisk fills the disk to which a drain would move a replica.
func (o *operator) drainToFullDisk() bool {
	if o.Keeps(whole.LargeDisks) || o.Truth.LacksRoom() {
		return false
	}
	m, ok := o.firstMove()
	if !ok {
		return false
	}
	before, isFull := o.Rest(), o.fillIntoReserve(m.To)
	o.drain(m.From)
	after, _ := o.list()
	for _, g := range after.Groups {
		if old := before.Group(g.ID); old != nil && !slices.Contains(old.Replicas, m.To) && isFull() {
			o.placement().Holds("full disks", !slices.Contains(g.Replicas, m.To),
				"a drain has moved machine %s to node %d, which has no space", g.Name, m.To)
		}
	}
	return true
}

// fillIntoReserve lets another program leave a node less than its reserve, until Heal. The result
// reports whether that has been so ever since: the node may free space, which a move then takes.
func (o *operator) fillIntoReserve(id core.NodeID) (isFull func() bool) {
	h := o.Host(id)
	o.change("another program fills the disk of node", id)
	reserve := h.Disk.Size / 8
	h.Volume.Fill(reserve * 3 / 8)
	o.OnHeal(h.Disk.Release)
	// The retained log counts as free, and so does the ballast, which is a quarter of the reserve.
	retained := h.Volume.UsedIn(nodedir.Retained(h.Dir()))
	return func() bool { return h.Volume.MostFree()+retained < reserve*3/4 }
}

// move runs a command that begins moves, of one machine or, without a name, of any. If other moves
// are in its way, it repeats the command once the cluster had the time to see whether they can end.
func (o *operator) move(name string, words ...any) outcome {
	o.change(words...)
	r := o.run(words...)
	mayCrawl := o.IsSlow || o.Truth.LacksRoom() || o.Has("full-disks")
	if r.code != directory.CodePending || name == core.DefaultMachine || mayCrawl {
		return r
	}
	before := o.unfinishedMoves()
	if before == "" || name != "" && strings.Contains(before, name+" ") {
		return r
	}
	o.Pass(rules.SettleTime)
	r = o.run(words...)
	o.placement().Holds("repeated moves", r.code != directory.CodePending ||
		o.unfinishedMoves() != before, "%s waits for moves that make no progress: %s", r.line, before)
	return r
}

// unfinishedMoves describes the moves that are planned or under way, and the nodes that are down.
func (o *operator) unfinishedMoves() (text string) {
	d, _ := o.list()
	if !d.IsMoving() {
		return ""
	}
	for _, g := range d.Groups {
		if g.IsMoving() {
			text += fmt.Sprintf("%s from %v to %v at epoch %d; ", g.Name, g.From, g.Replicas, g.Epoch)
		}
	}
	for _, m := range d.Plan {
		text += fmt.Sprintf("%s will go from %d to %d; ", d.Group(m.Group).Name, m.From, m.To)
	}
	for _, n := range d.Nodes {
		if n.Down {
			text += fmt.Sprintf("node %d is down; ", n.ID)
		}
	}
	return text
}
