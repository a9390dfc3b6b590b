package space

import (
	"cmp"
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// rowBytes is the memory that a command is expected to need beyond its data.
const rowBytes = 256

// memoryRefusal records that a machine was refused a command.
type memoryRefusal struct {
	round       int
	bytes, size int64 // of the command in memory, and of the machine
}

// Admit returns why a leader must keep a command out of the log, or nil. One goroutine calls it at
// a time.
func (k *Keeper) Admit(c Command) *core.Failure {
	v := k.memory.view.Load()
	if v == nil || len(v.rooms) == 0 {
		return k.admitToDisks(c)
	}
	growth, f := v.admit(&c, k.memory.admitted.recent(v.round))
	if f == nil {
		f = k.admitToDisks(c)
	}
	if f == nil {
		k.memory.admitted.now += growth
		if t := v.groups[c.Group]; t != nil {
			t.admitted.recent(v.round)
			t.admitted.now += growth
		}
	}
	return f
}

// admit returns the expected growth by a command, or why it must not get into the log. pending is
// the growth that was admitted, and that the rooms may not show yet.
func (v *memoryView) admit(c *Command, pending int64) (growth int64, _ *core.Failure) {
	t := v.groups[c.Group]
	if t == nil { // it was opened in this round
		if v.isAnyShort() {
			return 0, busy()
		}
		return inMemory(int64(c.Bytes)), nil
	}
	least, growth := t.growthBy(c.Bytes)
	needs := least // so that an estimate that is too high cannot stop the machine
	if pending > 0 {
		needs = growth
	}
	full, isLasting := v.lacking(t, memoryDemand{grows, least, needs, pending, 0})
	if full == 0 {
		return growth, nil
	}
	e := c.effectOnMemory()
	if e == keeps {
		full, isLasting = v.lacking(t, memoryDemand{keeps, least, needs, pending, c.leeway()})
	}
	switch {
	case full == 0:
		return growth, nil
	case e <= shrinks:
		// It may grow the state after all. By the time that so many have run, that is known.
		if tried := t.tried.recent(v.round); tried > 0 && tried+growth > v.rooms[full].trial() {
			return 0, busy()
		}
		t.tried.now += growth
		return growth, nil
	case !isLasting:
		return 0, busy()
	}
	t.refusal.Store(&memoryRefusal{v.round, least, t.size})
	return 0, refuseMemory(cmp.Or(c.Name, core.DefaultMachine), t, full, v.rooms[full])
}

// lacks is the part of Keeper.lacks that concerns the memory. v may be nil.
func (v *memoryView) lacks(c *Command, n int64) *core.Failure {
	if v == nil || v.groups[c.Group] == nil {
		return nil
	}
	full, isLasting := v.lacking(v.groups[c.Group], memoryDemand{effect: grows, least: inMemory(n)})
	if !isLasting {
		return nil
	}
	return briefRefusal(c, full)
}

// briefRefusal is the refusal of a bound, which takes room in the log.
func briefRefusal(c *Command, full core.NodeID) *core.Failure {
	return &core.Failure{Code: core.CodeMemoryFull, Message: fmt.Sprintf(
		"machine %s cannot grow: node %d lacks memory; see raft-client cluster why",
		cmp.Or(c.Name, core.DefaultMachine), full)}
}

// inMemory returns the memory that n bytes are expected to need once they are stored.
func inMemory(n int64) int64 { return n + n/4 + rowBytes }

// growthBy returns the memory that a command of this length needs if its data is stored, and the
// same or more if the newest entries have needed more.
func (t *tenant) growthBy(length int) (least, expected int64) {
	least = inMemory(int64(length))
	if t.machine.Measured == nil { // it holds its state, and the encoding of that
		least *= 2 * (1 + goCopies)
		return least, least
	}
	_, _, _, perEntry := t.machine.Measured.MemoryUse()
	return least, max(least, perEntry+perEntry/4)
}

// effectOnMemory is effect, but also asks a machine in Go that observes its functions.
func (c *Command) effectOnMemory() effect {
	if m := c.Machine; m.Growing == nil && m.Forecaster != nil && len(c.Data) > 0 {
		return effect(m.Forecaster.ExpectedGrowth(c.Data))
	}
	return c.effect()
}

// maxLeeway is the leeway of an empty command.
const maxLeeway = 0.15

// leeway returns the part of the limit by which a short command may exceed the ceiling, if its
// machine does not tell its deletions. A shorter command gets more. A deletion is shorter than the
// write of its key, so it still passes when such writes have reached their ceiling.
func (c *Command) leeway() float64 {
	if c.Machine.Forecaster != nil {
		return 0
	}
	return maxLeeway * (1 - math.Sqrt(float64(len(c.Data))/maxUnknownBytes))
}

// memoryDemand is what a command asks of the memory of each member. Numbers are bytes.
type memoryDemand struct {
	effect         effect
	least          int64 // must fit beside what stays in use
	needs, pending int64 // must fit beside what passes, too
	leeway         float64
}

// lacking returns a member because of which there is no memory for a command, or zero. The lack is
// lasting if least bytes do not fit beside what stays in use. Otherwise needs bytes do not fit
// beside what passes and what is pending.
func (v *memoryView) lacking(t *tenant, d memoryDemand) (full core.NodeID, isLasting bool) {
	wasRefused := v.refusalOf(t) != nil
	lacks := func(id core.NodeID, isLasting bool) bool {
		r := v.rooms[id]
		if r == nil {
			return false
		}
		ceiling := r.ceiling(d.effect, t.memory+t.kept) + int64(d.leeway*float64(r.limit))
		if wasRefused && d.effect == grows { // or growth would resume whenever a buffer is freed
			ceiling -= r.limit / 32
		}
		return r.used+d.least > ceiling || !isLasting && r.peak+d.pending*r.leaders+d.needs > ceiling
	}
	for _, isLasting := range [...]bool{true, false} {
		if full = v.deciding(t, func(id core.NodeID) bool { return lacks(id, isLasting) }); full != 0 {
			return full, isLasting
		}
	}
	for i := 0; i < len(t.members) && t.byMajority && d.pending > 0; i++ {
		id := t.members[i].ID
		r := v.rooms[id]
		if r != nil && !t.isReleased(id) && r.peak+d.pending*r.leaders+d.needs > r.fullAt() {
			return id, false // until the leader sees whether it is spent
		}
	}
	return 0, false
}

// deciding returns a member whose lack of memory refuses a command, or zero. Below
// core.LevelMajorityRoom that of any member does, because none can stall for memory.
func (v *memoryView) deciding(t *tenant, lacks func(core.NodeID) bool) (full core.NodeID) {
	for i := range t.members {
		switch m := &t.members[i]; {
		case !lacks(m.ID):
		case v.hasVeto(t, m.ID):
			return m.ID
		case isVoter(m) && (full == 0 || t.isReleased(full)):
			full = m.ID
		}
	}
	if full == 0 || t.hasMajority(func(id core.NodeID) bool { return !lacks(id) }) {
		return 0
	}
	return full
}

// hasVeto reports whether the ceilings of a member hold whatever the others have.
func (v *memoryView) hasVeto(t *tenant, id core.NodeID) bool {
	return !t.byMajority || v.rooms[id].isSpent(0) && !t.isReleased(id)
}

// refusalOf returns the last refusal of a machine, if it is recent and the machine has not shrunk
// since.
func (v *memoryView) refusalOf(t *tenant) *memoryRefusal {
	if r := t.refusal.Load(); r != nil && v.round-r.round <= refusalRounds && t.size >= r.size {
		return r
	}
	return nil
}

// refuseMemory explains that a node has no memory for the growth of a machine.
func refuseMemory(machine string, t *tenant, node core.NodeID, r *memoryRoom) *core.Failure {
	size := t.memory + t.kept
	remedy := nameKept(t.kept, size) +
		fmt.Sprintf("Delete keys, or give the nodes more memory, first node %d", node)
	if machine == core.DefaultMachine || size < r.used/4 {
		remedy += ", or drop or move another machine: raft-client cluster why"
	} else {
		remedy += fmt.Sprintf("; or add a node and move the machine: raft-client cluster drain %d; or "+
			"drop it: raft-client machine drop %s", node, quote.Shell(machine))
	}
	return &core.Failure{Code: core.CodeMemoryFull, Message: fmt.Sprintf(
		"machine %s (%s) cannot grow: node %d uses %s of its %s of memory, and must keep the rest for "+
			"snapshots, requests and garbage. The command was not executed. %s", machine, inUnits(size),
		node, inUnits(r.used), inUnits(r.limit), remedy)}
}

// addStatus adds a lack of memory to the status of a replica. refused is Keeper.refusedGrowth.
func (m *memoryGuard) addStatus(s *core.GroupStatus, refused int64) {
	v := m.view.Load()
	if v == nil || len(v.rooms) == 0 || v.groups[s.Group] == nil {
		return
	}
	t := v.groups[s.Group]
	least, _ := t.growthBy(0)
	if r := v.refusalOf(t); r != nil {
		least = r.bytes
	}
	least = max(least, refused)
	if full, isLasting := v.lacking(t, memoryDemand{effect: grows, least: least}); isLasting {
		s.FullNode, s.LacksMemory, s.KeptBytes = full, true, t.kept
	}
}

// holds reports whether a chunk of a snapshot may be passed on. It may not if the snapshot would
// end the node, and with it the node's other replicas. A state is at least as large as its
// snapshot, and replaces the one that the replica has.
func (k *Keeper) holds(msg *core.Message) bool {
	v := k.memory.view.Load()
	if v == nil || v.own.limit == 0 || v.groups[msg.Group] == nil {
		return true
	}
	size := v.groups[msg.Group].memory
	if msg.Snapshot.Size <= max(size, v.own.limit*9/10-v.own.used+size) {
		return true
	}
	k.memory.declined.Store(uint64(msg.Group))
	k.stalls.decline(msg.Group, core.StalledMemory)
	return false
}

// CheckMemory returns an error if the node must stop loading a state that is not yet a replica's.
func (k *Keeper) CheckMemory() error {
	v := k.memory.view.Load()
	if v == nil || v.own.limit == 0 || v.current <= v.own.limit*3/4 {
		return nil
	}
	return fmt.Errorf("node %d has no memory to load the state: it uses %s of %s; restart it with "+
		"more memory, or use another node", k.config.Node, inUnits(v.current), inUnits(v.own.limit))
}
