package rostersim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// maxHosts bounds the hosts that are not gone.
const maxHosts = 7

// action is a fault or a step of the operator, with the weight by which it is drawn.
type action struct {
	weight int
	run    func(*host)
}

// actions strike a host, or the whole cluster.
var actions = []action{
	{4, func(h *host) { h.restart(h.w.Span(millisecond, 2*second)) }},
	{2, func(h *host) { h.restart(h.w.Span(second, 15*second)) }},
	{2, func(h *host) { h.w.cutOff(h) }},
	{1, func(h *host) { h.w.cutOff(h.w.living()[:2]...) }},
	{1, func(h *host) { h.w.spoil(&h.w.Network.Loss) }},
	{1, func(h *host) { h.w.spoil(&h.w.Network.Repeated) }},
	{1, (*host).slowDown},
	{3, func(h *host) { h.w.grow() }},
	{2, (*host).loseDisk},
	{1, (*host).destroy},
	{2, (*host).remove},
	{2, func(h *host) { h.w.readdress() }},
}

func (h *host) slowDown() {
	if h.process != nil {
		h.process.SlowUntil = h.w.Now() + h.w.Span(0, 5*second)
	}
}

// cutOff separates hosts from the others for a while.
func (w *world) cutOff(hosts ...*host) {
	var side []core.NodeID
	for _, h := range hosts {
		side = append(side, h.slot)
	}
	w.Logf("hosts %v are cut off", side)
	w.After(w.Span(second/2, 12*second), w.Network.Separate(virtual.EveryGroup, side...))
}

// spoil raises a probability of the network for a while.
func (w *world) spoil(p *float64) {
	*p = 0.3 * w.Rand.Float64()
	w.After(w.Span(second, 5*second), func() { *p = 0 })
}

// grow starts one or two new hosts at once.
func (w *world) grow() {
	for range min(1+w.Rand.IntN(2), maxHosts-len(w.living())) {
		w.addHost().start()
	}
}

// canSpare reports whether the cluster is sure to keep a majority without the disk of a host, and
// has hosts for three voters. If so, it counts the disk as lost.
func (w *world) canSpare(h *host) bool {
	leader := w.leader()
	if leader == nil || w.Now()-w.lostAt < virtual.MaxDelay+2*second || leader.volume.isForming {
		return false
	}
	s, intact := leader.status(), 0
	for _, m := range s.Membership.Members {
		if v := w.holders[m.ID]; m.Role == core.Voter && w.isHeld(m.ID) && v.disk == m.Disk &&
			v.owner != h {
			intact++
		}
	}
	others := w.where(func(o *host) bool { return o != h && !o.isLearner })
	if !s.Settled || s.Commit < w.index || 2*intact <= len(s.Membership.With(core.Voter)) ||
		len(others) < minVoters-1 {
		return false
	}
	w.lostAt = w.Now()
	return true
}

// isHeld reports whether a host that is not gone has the newest volume of an id.
func (w *world) isHeld(id core.NodeID) bool {
	v := w.holders[id]
	return v != nil && !v.owner.isGone && v.owner.volume == v
}

// loseDisk starts the host again on an empty volume.
func (h *host) loseDisk() {
	if w := h.w; w.canSpare(h) {
		w.count(diskLost)
		h.restart(w.Span(millisecond, 4*second))
		h.empty()
	}
}

// destroy ends the host permanently.
func (h *host) destroy() {
	if w := h.w; len(w.living()) > minVoters && w.canSpare(h) {
		w.count(destroyed)
		h.stop()
		h.isGone = true
	}
}

// remove removes the node of a host, which keeps its volume, and joins again at its next start.
func (h *host) remove() {
	if h.volume.id != 0 && h.w.canSpare(h) {
		h.w.remove(h.volume.id)
	}
}

// remove asks the leader once to remove a member.
func (w *world) remove(id core.NodeID) {
	w.count(removed)
	w.Logf("the operator removes node %d", id)
	w.removing[id] = true
	change := core.Change{Steps: []core.ChangeStep{{Op: core.ChangeRemove, Node: id}}, Force: true}
	r := core.Request{Kind: core.RequestChange, Local: true, Data: directory.Encode(change)}
	w.leader().submit(r, func(core.Reply, bool) {})
}

// readdress restarts some or all hosts at each other's addresses, or at new ones. One of them may
// lose its disk.
func (w *world) readdress() {
	hosts := w.living()
	hosts = hosts[:draw(w, 2, len(hosts), len(hosts))]
	if w.Chance(0.3) {
		hosts[0].loseDisk()
	}
	var addresses []core.Addr
	for _, h := range hosts {
		h.restart(w.Span(millisecond, draw(w, second, 4*second, 14*second)))
		addresses = append(addresses, h.addr)
	}
	isSwap := w.Chance(0.6)
	w.countIf(swapped, isSwap)
	for i, h := range hosts {
		h.addr = addresses[(i+1)%len(hosts)]
		if !isSwap {
			h.addr = w.newAddress()
		}
	}
}

// strikeExchange kills the spare or the leader of an exchange that was just decided, or lets the
// dead voter return.
func (w *world) strikeExchange(c counter, dead *host, leader *process, s core.ChangeStep) {
	w.After(w.Span(0, draw(w, 2*millisecond, 10*millisecond, second)), func() {
		w.count(c)
		switch c {
		case spareKilled:
			w.holders[s.By].owner.restart(w.Span(millisecond, 15*second))
		case leaderKilled:
			leader.restart(w.Span(millisecond, 15*second))
		default:
			dead.isGone = false
			dead.start()
		}
	})
}

// killVoter kills one or two voters, mostly beside a spare, and waits for the exchange.
func (w *world) killVoter() {
	if len(w.spares()) == 0 && w.Chance(0.9) {
		w.addHost().start()
		w.rest()
	}
	voters := w.where(func(h *host) bool {
		return slices.Contains(w.members.With(core.Voter), h.volume.id)
	})
	if w.Violation != nil || len(voters) < max(minVoters, len(w.members.With(core.Voter))) {
		return
	}
	dead := voters[0]
	dead.stop()
	dead.isGone, w.hesitation = true, draw(w, 0.0, 0.5)
	c := draw(w, spareKilled, leaderKilled, voterBack)
	if c == voterBack { // a node takes longer to start than a change that is not late
		w.hesitation = 0.9
	}
	w.onExchange = func(leader *process, s core.ChangeStep) { w.strikeExchange(c, dead, leader, s) }
	if len(voters) == maxVoters && w.Chance(0.5) {
		voters[1].stop()
		voters[1].isGone = true
	}
	if w.Chance(0.4) { // the next leader begins to count anew, and may not know the zones of the dead
		w.Pass(w.Span(second, 10*second))
		for _, h := range w.living()[:draw(w, 1, len(w.living()))] {
			h.restart(w.Span(millisecond, second))
		}
	}
	w.Pass(2 * second)
	w.rest()
	w.countIf(unreplaced, len(w.deadVoters()) > 0 && len(w.spares()) > 0)
	dead.isGone = false
	dead.start()
	w.rest()
}
