package rostersim

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
)

// The times of plugins/server/internal/members/discovery, of which this file is a model.
const (
	stepPeriod  = 250 * millisecond
	waitPeriod  = 500 * millisecond
	calmPeriod  = 5 * second
	changePause = 2 * second
	requestTime = 15 * second
)

// attend runs the discovery of a node that has started.
func (p *process) attend() {
	p.zones = map[core.NodeID]string{}
	p.keepSurveying()
	p.keepStepping()
}

// keepSurveying notes the members that the node reaches. It leaves out an id that two claim.
func (p *process) keepSurveying() {
	p.found = map[core.NodeID]roster.Found{}
	twice := []core.NodeID{p.volume.id}
	for _, h := range p.w.hosts {
		if h == p.host || !h.runs() || !p.reaches(h) {
			continue
		}
		if _, isKnown := p.found[h.volume.id]; isKnown {
			twice = append(twice, h.volume.id)
		}
		p.found[h.volume.id] = roster.Found{Addr: h.addr, Disk: h.volume.disk, IsLearner: h.isLearner}
		for id, zone := range h.process.zones {
			p.zones[id] = cmp.Or(p.zones[id], zone)
		}
		p.zones[h.volume.id] = h.zone
		if h.process.leads() && !h.volume.isForming {
			p.volume.isForming = false
		}
	}
	for _, id := range twice {
		delete(p.found, id)
	}
	p.zones[p.volume.id] = p.zone
	p.After(p.w.Span(waitPeriod, calmPeriod), p.keepSurveying)
}

func (p *process) reaches(h *host) bool {
	return p.w.Network.Links(p.slot, h.slot, core.DefaultGroup)
}

// keepStepping redirects messages, ends the forming, and makes the changes of the roster.
func (p *process) keepStepping() {
	w, s := p.w, p.status()
	p.After(stepPeriod, p.keepStepping)
	p.moved = nil
	for _, m := range s.Membership.Members {
		if found, ok := p.found[m.ID]; ok && found.Addr != m.Addr {
			p.moved = with(p.moved, m.ID, found.Addr)
		}
	}
	p.volume.isForming = p.volume.isForming && !roster.IsFormed(s)
	if p.isChanging {
		p.roster.Observe(s, w.Now())
		return
	}
	a := p.roster.Step(p.view(s), w.Now())
	if len(a.Steps) == 0 || w.Now() < p.pauseUntil {
		return
	}
	w.Logf("node %d decides %+v: %s", s.ID, a.Steps, a.Reason)
	p.checkDecision(s.Membership, a.Steps)
	isExchange, isLate := a.Steps[0].Op == core.ChangeReplace, w.Chance(w.hesitation)
	p.isChanging = true
	p.change(a.Steps, isLate, func(ok bool) {
		p.isChanging = false
		if !ok {
			p.pauseUntil = w.Now() + changePause
			w.countIf(outdated, isExchange && isLate && p.leads())
		}
	})
	if strike := w.onExchange; strike != nil && isExchange {
		w.onExchange = nil
		strike(p, a.Steps[0])
	}
}

func with[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = map[K]V{}
	}
	m[key] = value
	return m
}

// view returns the input of the roster.
func (p *process) view(s raft.Status) roster.View {
	v := roster.View{Raft: s, Found: p.found, Zones: p.zones, IsForming: p.volume.isForming}
	v.IsNeeded = func(id core.NodeID) bool { return p.w.needed[id] }
	if s.Role != raft.Leader {
		return v
	}
	v.Moved = maps.Clone(p.moved)
	isConfirmed := slices.ContainsFunc(p.w.hosts, func(h *host) bool {
		return h.runs() && h.process.moved[s.ID] == p.addr
	})
	if isConfirmed || len(s.Peers) == 1 {
		v.Moved = with(v.Moved, s.ID, p.addr)
	}
	return v
}

// change submits a change, as a busy node may do long after it has decided.
func (p *process) change(steps []core.ChangeStep, isLate bool, done func(ok bool)) {
	r := core.Request{
		Kind: core.RequestChange, Local: true, Data: directory.Encode(core.Change{Steps: steps}),
	}
	p.After(p.w.Delay(isLate), func() {
		p.submit(r, func(reply core.Reply, ok bool) {
			if !ok {
				p.w.Logf("node %d: %+v fails: %v %v", p.volume.id, steps, reply.Err, reply.Result.Failure)
			}
			done(ok)
		})
	})
}

// seek asks any leader that the node reaches for an id, until it has one.
func (p *process) seek() {
	w, v := p.w, p.volume
	isOver := false
	again := func() {
		if !isOver {
			isOver = true
			p.After(waitPeriod, p.seek)
		}
	}
	leaders := w.where(func(h *host) bool { return h.runs() && h.process.leads() && p.reaches(h) })
	if len(leaders) == 0 {
		again()
		return
	}
	leader := leaders[0].process
	p.After(requestTime, again)
	q := roster.Request{
		Addr: p.addr, Want: v.id, Above: v.former, Zone: p.zone, IsLearner: p.isLearner,
	}
	leader.admit(q, func(id core.NodeID) {
		isLost := id != 0 && w.Chance(w.lostReply)
		w.countIf(replyLost, isLost)
		if id == 0 || isLost || isOver || !p.IsRunning() {
			again()
			return
		}
		isOver = true
		p.take(id, leader)
	})
}

// admit answers a request for an id. Zero is a refusal.
func (p *process) admit(q roster.Request, answer func(core.NodeID)) {
	w := p.w
	if p.isChanging {
		w.count(joinedAtOnce)
		answer(0)
		return
	}
	p.isChanging = true
	end := func(id core.NodeID) {
		p.isChanging = false
		answer(id)
	}
	confirm := core.Request{Kind: core.RequestQuery, Level: core.Linearizable, Data: []byte("all")}
	p.submit(confirm, func(_ core.Reply, isConfirmed bool) {
		grant, err := p.roster.Admit(p.view(p.status()), q, w.Now())
		switch {
		case !isConfirmed || err != nil:
			end(0)
		case len(grant.Steps) == 0:
			p.checkVacancy(grant.Node, q)
			end(grant.Node)
		default:
			p.add(grant, q, end)
		}
	})
}

// add commits a new member.
func (p *process) add(grant roster.Grant, q roster.Request, end func(core.NodeID)) {
	w := p.w
	w.Logf("node %d adds node %d at %s", p.volume.id, grant.Node, q.Addr)
	w.checkNewID(grant.Node, q)
	if w.Chance(w.upset) {
		w.count(joinUpset)
		p.After(w.Span(0, 5*millisecond), func() { p.restart(w.Span(millisecond, 3*second)) })
	}
	p.change(grant.Steps, w.Chance(w.hesitation), func(ok bool) {
		if !ok {
			end(0)
			return
		}
		p.roster.Added(grant.Node, w.Now())
		end(grant.Node)
	})
}

// take stores an id, and starts the node as with --join.
func (p *process) take(id core.NodeID, leader *process) {
	w, v := p.w, p.volume
	w.countIf(joined, w.holders[id] == nil)
	w.countIf(idTaken, w.holders[id] != nil && w.holders[id] != v)
	v.id, v.history, v.isForming = id, leader.volume.history, leader.volume.isForming
	w.holders[id] = v
	w.Logf("%v has joined", p.host)
	members := []core.Member{{ID: id, Role: core.Learner, Addr: p.addr}}
	for _, m := range leader.status().Membership.Members {
		if m.ID != id {
			members = append(members, core.Member{ID: m.ID, Role: core.Voter, Addr: m.Addr})
		}
	}
	slices.SortFunc(members, func(a, b core.Member) int { return cmp.Compare(a.ID, b.ID) })
	p.open(core.Membership{Members: members})
}
