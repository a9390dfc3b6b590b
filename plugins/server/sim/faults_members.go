package sim

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// An administrator changes the membership and transfers leadership while other faults happen. The
// engine refuses changes that would lose a majority, unless they are forced. Forced changes are
// requested only while no disk is damaged. A voter is removed only if the remaining voters with
// undamaged disks are a majority, as the cluster could not recover otherwise.

func init() {
	registerChange(FaultJoin, class{name: "node joins", perMinute: 6, begin: join})
	registerChange(FaultPromote, class{name: "learner promoted", perMinute: 6,
		begin: changing(core.ChangePromote)})
	registerChange(FaultDemote, class{name: "voter demoted", perMinute: 8,
		begin: changing(core.ChangeDemote)})
	registerChange(FaultRemove, class{name: "node removed", perMinute: 4,
		begin: changing(core.ChangeRemove)})
	registerChange(FaultReplace, class{name: "node replaced", perMinute: 3, begin: replace})
	registerChange(FaultMove, class{name: "node moved", perMinute: 4, begin: moveAway, end: moved})
	registerChange(FaultTransfer, class{name: "leadership handed over", perMinute: 10,
		begin: handOver})
}

// registerChange registers a request of the administrator, who retries it until the end of the
// fault.
func registerChange(k FaultKind, c class) {
	c.draw, c.minSpan, c.maxSpan = drawChange, Second, 20*Second
	register(k, c)
}

func drawChange(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Number = d.rng.Uint64()
}

// chance returns bit n of Number as a random choice.
func (a *activeFault) chance(n int) bool { return a.Number>>n&1 != 0 }

// changeRequest is a request to the cluster that is repeated, on random hosts, until it succeeds or
// its fault ends.
type changeRequest struct {
	w          *World
	fault      *activeFault
	kind       core.RequestKind
	data       []byte
	token      uint64 // of the newest attempt
	membership bool   // it changes the voters
	uncertain  bool   // an attempt may have succeeded or may still succeed
	done       bool
}

// Durations of an attempt and of the pause between two.
const (
	attemptTimeout = 3 * Second
	attemptPause   = Second / 10
)

// request sends a request of the administrator.
func (w *World) request(a *activeFault, kind core.RequestKind, value any, membership bool) {
	data, err := json.Marshal(value)
	if err != nil {
		w.Fail("workload", "encode %v: %v", value, err)
		return
	}
	if membership {
		w.pendingChanges++
	}
	e := &changeRequest{w: w, fault: a, kind: kind, data: data, membership: membership}
	e.ask()
}

func (e *changeRequest) ask() {
	w := e.w
	if w.now >= e.fault.Until || w.changesClosed() {
		e.end(e.uncertain)
		return
	}
	h := w.Leader()
	if h == nil || w.schedule.IntN(4) == 0 {
		h = w.Hosts[w.schedule.IntN(len(w.Hosts))]
	}
	e.token++
	token := e.token
	w.After(attemptTimeout, func() {
		if !e.done && e.token == token {
			e.uncertain = true
			e.ask()
		}
	})
	h.Submit(core.Request{Group: core.DefaultGroup, Kind: e.kind, Data: e.data, Token: token,
		Local: w.schedule.IntN(2) == 0, Caller: e})
}

// Replied implements core.Caller.
func (e *changeRequest) Replied(token uint64, r core.Reply) {
	failure := r.Result.Failure
	switch {
	case e.done || token != e.token:
	case r.Err == nil && failure == nil:
		e.w.countFault(e.fault.Kind)
		e.end(e.uncertain)
	case failure != nil && failure.Code == "invalid":
		e.end(e.uncertain) // the member is gone, or already has the requested role
	default:
		e.uncertain = e.uncertain || errors.Is(r.Err, core.ErrUnknownOutcome)
		e.token++
		token = e.token
		e.w.After(attemptPause, func() {
			if !e.done && e.token == token {
				e.ask()
			}
		})
	}
}

func (e *changeRequest) end(unsure bool) {
	e.done = true
	if e.membership && !unsure {
		e.w.pendingChanges--
	}
}

// changesClosed reports whether the time for changes is over.
func (w *World) changesClosed() bool { return w.lastChange != 0 && w.now >= w.lastChange }

// allowsChange reports whether undamaged hosts are a quorum of every membership that can result
// from the change and from those in progress.
func (w *World) allowsChange(change func(m core.Membership) core.Membership) bool {
	if w.oracle == nil || w.changesClosed() {
		return false
	}
	w.noteDisplaced()
	if !slices.ContainsFunc(w.Hosts, func(h *Host) bool { return h.damaged }) {
		return true
	}
	var rules []core.Membership
	for _, m := range w.memberships() {
		rules = append(rules, change(m))
	}
	return w.pendingChanges == 0 && isQuorum(rules, func(id core.NodeID) bool {
		return !w.Host(id).damaged
	})
}

// withoutMember returns a function that removes a node from a membership.
func withoutMember(id core.NodeID) func(m core.Membership) core.Membership {
	return func(m core.Membership) core.Membership {
		return core.Membership{Placed: m.Placed, Members: slices.DeleteFunc(slices.Clone(m.Members),
			func(o core.Member) bool { return o.ID == id })}
	}
}

// join adds a node as a voter or as a learner.
func join(w *World, a *activeFault) {
	if w.oracle == nil || w.changesClosed() || len(w.Hosts) >= maxHosts {
		return
	}
	h := w.addHost("")
	h.tryStart()
	w.request(a, core.RequestChange, core.Change{Steps: []core.ChangeStep{
		{Op: core.ChangeAdd, Node: h.ID, Addr: h.addr, Learner: a.chance(0)},
	}}, true)
}

// changing returns a function that promotes, demotes or removes a member.
func changing(op core.ChangeOp) func(w *World, a *activeFault) {
	return func(w *World, a *activeFault) {
		id := a.Node
		if op == core.ChangePromote {
			id = w.learner(id)
		}
		keeps := func(m core.Membership) core.Membership { return m }
		if op != core.ChangePromote {
			keeps = withoutMember(id)
		}
		if !w.allowsChange(keeps) {
			return
		}
		sound := !slices.ContainsFunc(w.Hosts, func(h *Host) bool { return h.damaged })
		steps := []core.ChangeStep{{Op: op, Node: id}}
		if op == core.ChangeDemote && sound && a.chance(2) {
			steps = append(steps, w.swap(id)...)
		}
		w.request(a, core.RequestChange,
			core.Change{Force: sound && a.chance(1), Steps: steps}, true)
	}
}

// swap returns steps that promote every learner and demote a second voter.
func (w *World) swap(first core.NodeID) (steps []core.ChangeStep) {
	for _, id := range w.oracle.membership.With(core.Learner) {
		steps = append(steps, core.ChangeStep{Op: core.ChangePromote, Node: id})
	}
	for _, id := range w.oracle.membership.With(core.Voter) {
		if id != first && len(steps) > 0 {
			return append(steps, core.ChangeStep{Op: core.ChangeDemote, Node: id})
		}
	}
	return steps
}

// learner returns a learner, or id if there is none.
func (w *World) learner(id core.NodeID) core.NodeID {
	if w.oracle == nil {
		return id
	}
	learners := w.oracle.membership.With(core.Learner)
	if len(learners) == 0 {
		return id
	}
	return learners[int(id)%len(learners)]
}

// replace stops a host permanently and adds a new one in its place, in half of the cases with the
// same address.
func replace(w *World, a *activeFault) {
	h := w.Host(a.Node)
	if len(w.Hosts) >= maxHosts || h.damaged || !w.canLose(h) {
		return
	}
	h.end(StopKill)
	h.damaged, h.dead = true, true
	addr := core.Addr("")
	if a.chance(0) {
		addr = h.addr
	}
	if !w.allowsChange(withoutMember(h.ID)) {
		return
	}
	h.successor = w.addHost(addr)
	h.successor.tryStart()
	w.request(a, core.RequestChange, core.Change{Steps: []core.ChangeStep{
		{Op: core.ChangeAdd, Node: h.successor.ID, Addr: h.successor.addr},
		{Op: core.ChangeRemove, Node: h.ID},
	}}, true)
}

// moveAway changes the address of a host and requests the change from the cluster.
func moveAway(w *World, a *activeFault) {
	h := w.Host(a.Node)
	if w.oracle == nil || w.byAddr[h.addr] != h {
		return
	}
	h.move()
	if h.Up() {
		h.end(StopKill)
		h.tryStart()
	}
	w.request(a, core.RequestChange, core.Change{Steps: []core.ChangeStep{
		{Op: core.ChangeAddress, Node: h.ID, Addr: h.addr},
	}}, false)
}

// moved makes the host reachable at its old addresses, too, because the change may have failed.
func moved(w *World, a *activeFault) { w.Host(a.Node).redirect() }

// handOver transfers the leadership to a random host, or to one that the leader selects.
func handOver(w *World, a *activeFault) {
	to := core.NodeID(0)
	if a.chance(0) {
		to = w.target(core.NodeID(1 + a.Number>>1%8)).ID
	}
	w.request(a, core.RequestTransfer, core.Transfer{To: to}, false)
}
