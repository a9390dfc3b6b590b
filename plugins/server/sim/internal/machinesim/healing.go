package machinesim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
)

const (
	// noticeTime is how long a reconciler may take to learn of an answer that has arrived.
	noticeTime = 200 * millisecond
	// healLimit is how long a cluster without faults has to move the replicas off its dead nodes.
	healLimit = 60 * second
)

// observed is what a process had to go by when it decided to heal.
type observed struct {
	term       core.Term // of core.DefaultGroup, in which it last led
	leadsSince core.Instant
	heard      map[core.NodeID]answers
	facts      placement.Facts // the last that its reconciler got
}

// answers has the times of two answers of a node, which are more than noticeTime apart.
type answers struct{ earlier, later core.Instant }

// hear records a message that has arrived.
func (p *process) hear(from core.NodeID, m *core.Message) {
	isAnswer := m.Group == core.DefaultGroup && m.Kind == core.MsgAppendReply && m.Term == p.term
	if last := p.heard[from].later; isAnswer && p.w.Now()-last > noticeTime {
		p.heard[from] = answers{last, p.w.Now()}
	}
}

// checkRequest checks a request of the reconciler. If that heals, it returns the case to count.
func (p *process) checkRequest(r core.Request) counter {
	var c directory.Change
	at := bytes.Index(r.Data, []byte(`{"op":`))
	if r.Group != core.DefaultGroup || !r.Local || at < 0 {
		return ""
	}
	p.w.Must(json.Unmarshal(r.Data[at:], &c))
	switch d := p.directory(); c.Op {
	case directory.OpMove:
		p.checkReplacement(d, &c)
		return healedOne
	case directory.OpAdopt:
		p.checkReplacement(d, &c)
		return retargeted
	case directory.OpPlan:
		for _, m := range c.Moves {
			p.checkSilence(m.To)
			if g := d.Group(m.Group); len(g.From) < len(g.Replicas) {
				p.w.Fail(ruleVoters, "node %d turns back %s", p.id, directory.Encode(g))
			}
		}
		return healedBack
	}
	return ""
}

// checkReplacement checks a change that gives a group another node in place of a silent one.
func (p *process) checkReplacement(d *directory.Directory, c *directory.Change) {
	w, g := p.w, d.Group(c.Group)
	w.Logf("node %d heals: %s", p.id, directory.Encode(c))
	if len(c.Replicas) != len(g.Replicas) {
		w.Fail(ruleVoters, "group %d moves from %v to %v", g.ID, g.Replicas, c.Replicas)
	}
	if lacksMajority(d, g) {
		w.Fail(ruleCopies, "%s moves, with the nodes %v", directory.Encode(g), d.Nodes)
	}
	if w.givesMajority(g.Replicas, c.Replicas) {
		w.Fail(ruleZones, "group %d moves from %v to %v", g.ID, g.Replicas, c.Replicas)
	}
	for _, id := range without(g.Replicas, c.Replicas) {
		p.checkSilence(id)
	}
	for _, id := range without(c.Replicas, g.Replicas) {
		p.checkRoom(d, g, id)
	}
}

// checkSilence checks ruleSilence for a node that is given up.
func (p *process) checkSilence(id core.NodeID) {
	w, heard := p.w, p.heard[id].later
	if w.Now()-heard <= noticeTime {
		heard = p.heard[id].earlier
	}
	silence := w.Now() - max(heard, p.leadsSince)
	if silence < w.replaceAfter || w.replaceAfter == 0 {
		w.Fail(ruleSilence, "node %d gives up node %d after %d ms", p.id, id, silence/millisecond)
	}
}

// checkRoom checks ruleRoom for the target of a group. It goes by the limits that the node has
// reported, and by the machines that were measured.
func (p *process) checkRoom(d *directory.Directory, g *directory.Group, id core.NodeID) {
	o, load := p.facts.Offers[id], p.w.memoryOf(g.ID)
	for _, other := range d.Groups {
		_, isMeasured := p.facts.Needs[other.ID]
		if isMeasured && isLive(other) && !other.Cancelled && slices.Contains(other.Replicas, id) {
			load += p.w.memoryOf(other.ID)
		}
	}
	limit := min(o.MemoryLimit, o.RoomBytes+o.MemoryUsed)
	if load-load/50 > limit { // the figures are off by up to 1%
		p.w.Fail(ruleRoom, "with group %d, node %d has %d bytes of %d", g.ID, id, load, limit)
	}
}

// checkDeletion checks ruleCopies for a replica that the reconciler deletes.
func (p *process) checkDeletion(id core.GroupID) {
	d := p.directory()
	if g := d.Group(id); p.w.replaceAfter > 0 && g != nil && isReady(g) && lacksMajority(d, g) {
		p.w.Fail(ruleCopies, "node %d deletes its replica of %s, with the nodes %v", p.id,
			directory.Encode(g), d.Nodes)
	}
}

func lacksMajority(d *directory.Directory, g *directory.Group) bool {
	return !d.HasMajority(g.Replicas) && !d.HasMajority(g.From)
}

// givesMajority reports whether a move gives a zone a majority of the replicas that it lacked.
func (w *world) givesMajority(before, after []core.NodeID) bool {
	majority := func(ids []core.NodeID) string {
		in := map[string]int{}
		for _, id := range ids {
			zone := w.host(id).zone
			if in[zone]++; 2*in[zone] > len(ids) {
				return zone
			}
		}
		return ""
	}
	return majority(after) != "" && majority(after) != majority(before)
}

// checkHeals checks ruleHeals in a world without faults.
func (w *world) checkHeals() {
	var err error
	if !w.Until(healLimit, func() bool { err = w.unhealed(); return err == nil }) {
		w.Fail(ruleHeals, "%v, with the nodes %v and the plan %v", err, w.truth.Nodes, w.truth.Plan)
	}
}

// unhealed returns an error if a machine has yet to leave a host that has vanished.
func (w *world) unhealed() error {
	d := w.truth
	isUnnoticed := func(id core.NodeID) bool { return w.host(id).isUnnoticed }
	if !slices.ContainsFunc(w.hosts, func(h *host) bool { return h.isUnnoticed }) {
		return nil
	}
	if c, ok := w.nextStep(); ok {
		return fmt.Errorf("the cluster needs the change %+v", c)
	}
	for _, h := range w.living() {
		if n, ok := d.Node(h.id); !ok || n.Down {
			return fmt.Errorf("node %d is not up in the directory", h.id)
		}
	}
	for _, g := range d.Groups {
		if !isReady(g) || w.ledger(g.ID).mayBeLost() || d.HasLost(g.Replicas) || w.lacksHosts(g) {
			continue
		}
		isDead := func(id core.NodeID) bool { return isUnnoticed(id) && w.hasFit(g, id) }
		isLeaving := slices.ContainsFunc(g.From, isUnnoticed) &&
			!slices.ContainsFunc(g.Replicas, isUnnoticed)
		if slices.ContainsFunc(g.Replicas, isDead) || isLeaving {
			return fmt.Errorf("%s has not healed", directory.Encode(g))
		}
	}
	return nil
}

// lacksHosts reports whether most hosts of a group are gone, before and after its move.
func (w *world) lacksHosts(g *directory.Group) bool {
	lacks := func(ids []core.NodeID) bool {
		left := slices.DeleteFunc(slices.Clone(ids), func(id core.NodeID) bool {
			return w.host(id).isGone
		})
		return 2*len(left) <= len(ids)
	}
	return lacks(g.Replicas) && lacks(g.From)
}

// hasFit reports whether a node can take the place of another in a group.
func (w *world) hasFit(g *directory.Group, dead core.NodeID) bool {
	return slices.ContainsFunc(w.truth.Nodes, func(n directory.Node) bool {
		after := append(without(g.Replicas, []core.NodeID{dead}), n.ID)
		isFree := !w.host(n.ID).isGone && !n.Draining && !slices.Contains(g.Holders, n.ID)
		return isFree && !w.givesMajority(g.Replicas, after)
	})
}

// without returns the ids of a that b lacks.
func without(a, b []core.NodeID) []core.NodeID {
	isInB := func(id core.NodeID) bool { return slices.Contains(b, id) }
	return slices.DeleteFunc(slices.Clone(a), isInB)
}
