package machinesim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// faults strike the node that they run at, or the network. Power cuts in the middle of a creation
// or deletion are in process.endanger.
var faults = []action{
	{6, func(p *process) { p.restart(p.w.Span(millisecond, second)) }},
	{3, func(p *process) { p.restart(p.w.Span(second, 8*second)) }},
	{3, func(p *process) { p.fuse, p.reason = 1+p.w.Rand.IntN(20), cutAtWrite }},
	{3, func(p *process) { p.SlowUntil = p.w.Now() + p.w.Span(0, 5*second) }},
	{2, (*process).loseDisk},
	{1, func(p *process) { p.loseLog(pick(p.w, p.directory().Groups, isLive)) }},
	{1, (*process).destroy},
	{3, func(p *process) { p.w.cutOff(virtual.EveryGroup, p.id) }},
	{2, func(p *process) { p.w.cutOff(virtual.EveryGroup, p.w.drawSide()...) }},
	{5, func(p *process) { p.w.cutOff(defaultGroup, p.id) }},
	{3, func(p *process) { p.w.cutOff(defaultGroup, p.w.drawSide()...) }},
	{3, func(p *process) { p.w.cutOff(machineGroups, p.id) }},
	{3, (*process).surprise},
	{1, func(p *process) { p.w.splitDefault() }},
	{2, func(p *process) { p.w.spoil(&p.w.Network.Loss) }},
	{3, func(p *process) { p.w.spoil(&p.w.Network.Repeated) }},
	{3, func(p *process) { p.w.spoil(&p.w.Network.Late) }},
}

func (w *world) drawSide() (side []core.NodeID) {
	for _, h := range w.hosts {
		if w.Chance(0.4) {
			side = append(side, h.id)
		}
	}
	return side
}

// cutOff separates hosts from the others for a while.
func (w *world) cutOff(stops func(core.GroupID) bool, side ...core.NodeID) {
	join := w.Network.Separate(stops, side...)
	w.Logf("nodes %v are cut off: default group %t, others %t", side,
		stops(core.DefaultGroup), stops(0))
	w.After(w.Span(second/2, 6*second), func() {
		w.Logf("nodes %v are back", side)
		join()
	})
}

// surprise drops a machine, or revokes a user, while most of its replicas do not hear of it.
func (p *process) surprise() {
	w := p.w
	g := pick(w, p.directory().Groups, isReady)
	if g == nil {
		return
	}
	w.cutOff(defaultGroup, g.Replicas[(len(g.Replicas)-1)/2:]...)
	if w.Chance(0.4) {
		p.drop(g)
	}
	if w.Chance(0.7) {
		w.revoke()
	}
}

// splitDefault leaves core.DefaultGroup without a majority for a while.
func (w *world) splitDefault() {
	w.count(noMajority)
	for _, h := range w.hosts {
		w.cutOff(defaultGroup, h.id)
	}
}

// spoil raises a probability of the network for a while.
func (w *world) spoil(p *float64) {
	*p = 0.3 * w.Rand.Float64()
	w.After(w.Span(second, 5*second), func() { *p = 0 })
}

// canSpare reports whether core.DefaultGroup is sure to keep a majority without the disk of a host.
// Other groups may lose theirs.
func (w *world) canSpare(h *host) bool {
	l := w.ledger(core.DefaultGroup)
	_, isChanging := w.nextStep()
	return !isChanging && len(l.proposed) == 0 && len(l.members.With(core.Voter)) >= 3 &&
		!slices.ContainsFunc(l.members.Members, func(m core.Member) bool {
			return m.Role != core.Learner && (m.Role != core.Voter || m.Disk != w.host(m.ID).diskID)
		})
}

// loseDisk starts the node again on an empty disk.
func (p *process) loseDisk() {
	if w := p.w; w.canSpare(p.host) {
		w.count(diskLost)
		w.Logf("node %d loses its disk", p.id)
		p.restart(w.Span(millisecond, 4*second))
		p.loseReplicas()
		p.insertDisk()
		p.first = w.joining(p.id)
	}
}

// loseLog starts the node again without the log of a machine, but with its record.
func (p *process) loseLog(g *directory.Group) {
	if g == nil || p.policy(g.ID) == nil {
		return
	}
	w := p.w
	w.count(logLost)
	w.Logf("node %d loses the log of group %d", p.id, g.ID)
	p.restart(w.Span(millisecond, 2*second))
	w.ledger(g.ID).disks[p.replicas[g.ID]] = lost
	w.Must(p.removeLog(g.ID))
}

// destroy ends the node permanently. The operator removes it by force.
func (p *process) destroy() {
	if w := p.w; w.canSpare(p.host) && len(w.living()) > 3 {
		w.count(destroyed)
		p.stop()
		p.abandon()
	}
}

// abandon gives up a host and its replicas.
func (h *host) abandon() {
	h.w.Logf("node %d is given up", h.id)
	h.isGone = true
	h.loseReplicas()
}

func (h *host) loseReplicas() {
	for g, disk := range h.replicas {
		if l := h.w.ledger(g); l.disks[disk] == kept { // one that is only recorded is lost once created
			l.disks[disk] = lost
		}
	}
}
