package faults

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// neededTime is how long a machine is left without a majority. A node looks at a damaged replica
// every 5 s.
const neededTime = 11 * time.Second

// damageReplicas damages one or two replicas of a named machine, while their nodes run or not.
// Another node may be down when they start. Afterwards a majority of the replicas is intact.
func (r *rot) damageReplicas(w *whole.World) bool {
	d := w.Rest()
	if len(d.Groups) == 0 {
		return false
	}
	g := whole.Pick(w, d.Groups...)
	victims := holders(w, g)[:min(len(g.Replicas), whole.Pick(w, 1, 1, 2))]
	r.begin(fmt.Sprint("damage machine ", g.Name, " on ", victims), g.Name)
	damage, isEntry := r.drawDamage(g, victims[0])
	isRunning, putBack := w.Rand.IntN(3) == 0, map[core.NodeID]func(){}
	if !isRunning {
		r.end(victims...)
	}
	for _, id := range victims {
		putBack[id] = damage(id)
	}
	if isRunning {
		w.Pass(w.Between(0, 4*time.Second))
		r.end(victims...)
	}
	if w.Rand.IntN(2) == 0 {
		r.end(whole.Pick(w, w.IDs()...))
	}
	isEarly := len(r.logged(logDeleting)) > 0 // a node has found the damage while it ran
	atStart := r.startDamaged(victims)
	for _, id := range victims {
		if isEntry && !slices.Contains(r.logged(logFound), id) {
			putBack[id]() // or the node could find it when a later strike leaves no other majority
		}
	}
	found := r.logged(logFound)
	r.checkOthers(d, g)
	if !isEarly && len(found) == len(atStart) && len(found) > 0 && !r.hasMajority(g, found...) {
		r.checkKept(g, found)
	}
	if 2*len(found) > len(g.Replicas) {
		r.putOneBack(found, putBack)
	}
	return true
}

// logged returns the nodes that have logged a message since the damage.
func (r *rot) logged(message string) (ids []core.NodeID) {
	r.Pass(0)
	for _, p := range r.log.replicas(message) {
		ids = append(ids, p.node)
	}
	return ids
}

// end kills or stops nodes.
func (r *rot) end(ids ...core.NodeID) {
	for _, id := range ids {
		End(r.World, "end a node", whole.Pick(r.World, rules.Killed, rules.Stopped), id)
	}
}

// drawDamage returns the function that damages a snapshot or an entry of a machine on a node.
func (r *rot) drawDamage(
	g *directory.Group, on core.NodeID,
) (damage func(core.NodeID) (putBack func()), isEntry bool) {
	w := r.World
	hasSnapshot := len(SnapshotsOf(w, on, g.ID)) > 0
	if r.store == "pebble" || w.Rand.IntN(5) < 3 && hasSnapshot { // its checksums span groups
		d := whole.Pick(w, Damages...)
		w.Note("%s the snapshots", d.Name)
		return func(id core.NodeID) func() {
			return DamageFiles(w, id, d, SnapshotsOf(w, id, g.ID)...)
		}, false
	}
	// The machine has no such command, so the entry changes nothing that a load could see.
	text := fmt.Sprintf("%016x", w.Rand.Uint64())
	_, err := w.CallOn(on, g.Name, "no_such_command", text)
	w.Note("flip a bit of an entry, whose result is: %.80v", err)
	w.Pass(3 * time.Second) // a start drops a damaged last write before a crash
	return func(id core.NodeID) func() { return r.damageEntry(id, text) }, true
}

// damageEntry flips a bit of a text wherever the store of a node has it, and returns the function
// that flips it back.
func (r *rot) damageEntry(id core.NodeID, text string) (putBack func()) {
	damaged := []byte(text)
	damaged[r.Rand.IntN(len(text))] ^= 1 << r.Rand.IntN(8)
	r.overwrite(id, []byte(text), damaged)
	return func() { r.overwrite(id, damaged, []byte(text)) }
}

// overwrite replaces bytes in the files of a store, in place: the node may run.
func (r *rot) overwrite(id core.NodeID, old, next []byte) {
	for _, name := range filesOf(r.World, id, r.store+"/*") {
		path := pathOf(r.World, id, name)
		content, err := os.ReadFile(path)
		r.Check(err)
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		r.Check(err)
		for at := bytes.LastIndex(content, old); at >= 0 && err == nil; {
			_, err = file.WriteAt(next, int64(at))
			at = bytes.LastIndex(content[:at], old)
		}
		r.Check(errors.Join(err, file.Close()))
	}
}

// startDamaged starts nodes, and returns those that find damage at once. One of them may crash at
// a step of its repair.
func (r *rot) startDamaged(ids []core.NodeID) (found []core.NodeID) {
	step := whole.Pick(r.World, "", "", logDeleting, logDeleted, logCreating)
	release := r.log.hold(step)
	defer release()
	for _, id := range ids {
		r.start(id)
	}
	r.Pass(100 * time.Millisecond) // shorter than any repair
	found = r.logged(logFound)
	end := time.Now().Add(rules.SettleTime)
	for step != "" && len(found) > 0 && r.log.heldNode() == 0 && time.Now().Before(end) {
		r.Pass(100 * time.Millisecond)
	}
	if id := r.log.heldNode(); id != 0 {
		End(r.World, "crash at: "+step, rules.Killed, id)
		release()
		r.start(id)
	}
	return found
}

// start starts a node whose damage must not keep it from starting.
func (r *rot) start(id core.NodeID) { r.judge().Succeeds("starts", startOrRejoin(r.World, id)) }

// hasMajority reports whether most nodes of a machine run, not counting some.
func (r *rot) hasMajority(g *directory.Group, without ...core.NodeID) bool {
	left := slices.DeleteFunc(slices.Clone(g.Replicas), func(id core.NodeID) bool {
		return r.Host(id).Node == nil || slices.Contains(without, id)
	})
	return 2*len(left) > len(g.Replicas)
}

// checkOthers has each machine but the damaged one commit an entry, if most of its nodes run.
// The manual counts a stall as a failure: "the machine tolerates one failure fewer".
func (r *rot) checkOthers(d *directory.Directory, damaged *directory.Group) {
	all := &directory.Group{Name: core.DefaultMachine, Replicas: r.IDs()}
	for _, g := range append([]*directory.Group{all}, d.Groups...) {
		stalled := slices.DeleteFunc(slices.Clone(g.Replicas), func(id core.NodeID) bool {
			own, _ := r.Replica(id, g.Name)
			return own.Stalled == ""
		})
		if g == damaged || !r.hasMajority(g, stalled...) {
			continue
		}
		for end := time.Now().Add(whole.Patience); ; r.Pass(time.Second / 4) {
			_, err := r.Operate(commandTime, "cluster", "health", "--on-machine", g.Name)
			if err == nil || time.Now().After(end) {
				r.judge().Succeeds("other machines", err)
				break
			}
		}
	}
}

// checkKept checks that damaged replicas are kept and reported while their machine has no majority.
func (r *rot) checkKept(g *directory.Group, found []core.NodeID) {
	r.Pass(neededTime)
	var census directory.Census
	r.Check(r.Ask(found[0], directory.Request{Verb: directory.Survey}, &census))
	var kept []core.NodeID
	for _, h := range census.Nodes {
		for _, p := range h.Replicas {
			if p.Group == g.ID && strings.Contains(p.Error, "damaged") {
				kept = append(kept, h.Node)
			}
		}
	}
	why, _ := r.Operate(commandTime, "cluster", "why") // it fails for findings
	for _, id := range found {
		r.judge().Holds("needed copies", slices.Contains(kept, id),
			"%s has no majority, and the status does not show it as damaged on node %d", g.Name, id)
		r.judge().Holds("findings", strings.Contains(why, fmt.Sprint("node ", id, " does not")) &&
			strings.Contains(why, "damaged"), "%s is damaged on node %d, and why says %s", g.Name, id, why)
	}
}

// putOneBack puts the files back on the first of some nodes that has not deleted its replica.
func (r *rot) putOneBack(ids []core.NodeID, putBack map[core.NodeID]func()) {
	for _, id := range ids {
		r.end(id)
		isKept := !slices.Contains(r.logged(logDeleting), id)
		if isKept {
			r.Note("put the files back")
			putBack[id]()
		}
		r.start(id)
		if isKept {
			return
		}
	}
}
