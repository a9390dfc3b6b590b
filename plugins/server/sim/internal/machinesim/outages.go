package machinesim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// maxReplaced is the number of hosts, gone or not, at which none is replaced during the turmoil.
const maxReplaced = 12

// outages are the faults of worlds whose replicas leave silent nodes.
var outages = []action{
	{3, func(p *process) { p.restart(p.w.Span(p.w.replaceAfter/2, 3*p.w.replaceAfter)) }},
	{4, func(p *process) {
		if len(p.w.hosts) < maxReplaced {
			p.vanish()
		}
	}},
	{2, func(p *process) { p.w.strikeTarget() }},
	{1, func(p *process) { p.w.loseZone(p.zone) }},
	{2, func(p *process) { p.w.squeeze() }},
}

// vanish destroys the host and starts another, mostly in the same zone. Nobody removes the node.
func (p *process) vanish() {
	w := p.w
	if !w.canSpare(p.host) {
		return
	}
	w.count(vanished)
	p.stop()
	p.abandon()
	p.isUnnoticed = true
	h := w.addHost()
	if w.Chance(0.8) {
		h.zone = p.zone
	}
	h.first = w.joining(h.id)
	h.start()
}

// strikeTarget waits for a move, and stops its target for long or for good.
func (w *world) strikeTarget() {
	w.Repeat(20*millisecond, func() bool {
		g := pick(w, w.truth.Groups, (*directory.Group).IsMoving)
		if g == nil || w.healed {
			return !w.healed
		}
		id := pick(w, g.Replicas, func(id core.NodeID) bool {
			return !slices.Contains(g.From, id) && w.host(id).isUp()
		})
		switch {
		case id == 0:
		case w.Chance(0.5) && len(w.hosts) < maxReplaced:
			w.host(id).process.vanish()
		default:
			w.host(id).restart(w.Span(w.replaceAfter, 4*w.replaceAfter))
		}
		return false
	})
}

// loseZone stops all hosts of a zone for longer than replaceAfter.
func (w *world) loseZone(zone string) {
	downtime := w.Span(w.replaceAfter, 3*w.replaceAfter)
	for _, h := range w.living() {
		if h.zone == zone && w.zones > 1 {
			h.restart(downtime)
		}
	}
}

// squeeze leaves some hosts the memory or the disk space for few machines, for a while.
func (w *world) squeeze() {
	limit := func(h *host) *int64 { return &h.memory }
	if w.Chance(0.5) {
		limit = func(h *host) *int64 { return &h.space }
	}
	for _, h := range w.living() {
		if w.Chance(0.8) {
			*limit(h) = (1 + w.Rand.Int64N(64)) * mib
			w.Logf("node %d has %d bytes of memory, %d of disk", h.id, h.memory, h.space)
			w.After(w.Span(2*w.replaceAfter, 3*w.replaceAfter), func() { *limit(h) = 0 })
		}
	}
}

// replaceHosts replaces three hosts of a cluster at rest, each as soon as the machines have left
// the one before. The operator removes their nodes only afterwards.
func (w *world) replaceHosts() {
	for range 3 {
		if h := pick(w, w.hosts, (*host).isUp); w.Violation == nil {
			h.process.vanish()
			if w.Chance(0.5) {
				w.squeeze()
			}
			w.checkHeals()
		}
	}
	w.awaitHealing()
	w.rest()
}

// returnLate stops a host until a machine has left it, and starts it while the machine has no
// majority. It stops learners of core.DefaultGroup first, so that mostly a leader remains.
func (w *world) returnLate() {
	g := pick(w, w.truth.Groups, func(g *directory.Group) bool { return len(g.Replicas) >= 3 })
	if g == nil {
		return
	}
	learners := w.ledger(core.DefaultGroup).members.With(core.Learner)
	inOrder := func(ids []core.NodeID) []core.NodeID {
		voters := without(ids, learners)
		return append(without(ids, voters), voters...)
	}
	late := w.host(inOrder(g.Replicas)[0])
	late.stop()
	w.Pass(w.replaceAfter + 4*second)
	if now := w.truth.Group(g.ID); now != nil { // an earlier drop may have ended meanwhile
		for _, id := range inOrder(now.Replicas)[:len(g.Replicas)/2+1] {
			w.host(id).stop()
		}
	}
	w.Pass(w.replaceAfter + 2*second)
	late.start()
	w.Pass(6 * second)
	w.heal()
	w.rest()
}

// awaitHealing checks ruleHeals, and then lets the operator remove the hosts that have vanished.
func (w *world) awaitHealing() {
	w.checkHeals()
	for _, h := range w.hosts {
		h.isUnnoticed = false
	}
}
