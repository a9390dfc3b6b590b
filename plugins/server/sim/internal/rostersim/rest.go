package rostersim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// restTime is how long a cluster without faults has to come to rest, beside replaceAfter for each
// exchange.
const restTime = 90 * second

// errDead says that a dead voter is yet to be exchanged.
var errDead = errors.New("a spare can take the place of a dead voter")

// rest waits until the roster has nothing left to do, and checks the writes.
func (w *world) rest() {
	var err error
	isCalm := func() bool {
		w.Pass(second)
		w.restartOutsiders()
		err = w.unrest()
		return err == nil || errors.Is(err, errDead)
	}
	if w.Until(restTime, isCalm) && err != nil {
		// A leader that is killed during an exchange loses its count.
		limit := core.Instant(len(w.deadVoters())+1)*replaceAfter + restTime
		w.Until(limit, func() bool { return isCalm() && err == nil })
	}
	if err != nil {
		w.Fail(ruleRest, "%v; members: %v", err, w.members)
	}
	for _, h := range w.hosts {
		if h.runs() && !h.isTransient() {
			w.kept[h.volume.id] = true
		}
	}
	isRead := false
	if !w.Until(restTime, func() bool {
		if up := w.where((*host).runs); !isRead && len(up) > 0 {
			up[0].process.checkWrites(func(ok bool) { isRead = isRead || ok })
		}
		return isRead
	}) {
		w.Fail(ruleRest, "no read is answered")
	}
}

// restartOutsiders does what cluster why advises: it restarts the nodes that were removed, and
// empties the volumes whose id another has taken while they were away.
func (w *world) restartOutsiders() {
	for _, h := range w.where((*host).runs) {
		switch v := h.volume; {
		case w.members.Retired.Has(v.id) && v.id == w.highest: // only the leader remembers that id
			h.restart(millisecond)
			h.empty()
		case w.members.Retired.Has(v.id):
			h.restart(millisecond)
		case w.holders[v.id] != v:
			h.restart(millisecond)
			h.empty()
		}
	}
}

// unrest returns what the roster has yet to do.
func (w *world) unrest() error {
	leader := w.leader()
	if leader == nil {
		return errors.New("there is no leader")
	}
	s := leader.status()
	if !s.Settled {
		return fmt.Errorf("a change is under way: %+v", s)
	}
	for _, h := range w.hosts {
		m, isMember := s.Membership.Find(h.volume.id)
		switch {
		case h.isGone:
		case !h.runs() || !isMember || w.holders[m.ID] != h.volume:
			return fmt.Errorf("%v is no member", h)
		case m.Addr != h.addr || !leader.hears(m.ID) || m.Role == core.Voter && m.Disk != h.volume.disk:
			return fmt.Errorf("the leader has %v as %+v", h, m)
		case m.Transient != h.isTransient():
			return fmt.Errorf("the membership lacks the flags of %v: %+v", h, m)
		case h.volume.isForming:
			return fmt.Errorf("%v serves nobody", h)
		}
	}
	return leader.unusedSpares()
}

// spares returns the learners that could be promoted.
func (w *world) spares() []core.NodeID {
	return slices.DeleteFunc(w.members.With(core.Learner), func(id core.NodeID) bool {
		return !w.isHeld(id) || w.holders[id].owner.isLearner
	})
}

func (w *world) deadVoters() []core.NodeID {
	return slices.DeleteFunc(w.members.With(core.Voter), w.isHeld)
}

// unusedSpares returns an error if some choice of spares would be allowed to vote. Once all nodes
// have restarted, none knows the zone of a dead voter. It may be any.
func (p *process) unusedSpares() error {
	w := p.w
	isForgotten := func(id core.NodeID) bool { return p.zones[id] != w.zoneOf(id) }
	voters, dead, spares := w.members.With(core.Voter), w.deadVoters(), w.spares()
	for _, id := range dead {
		staying := without(voters, []core.NodeID{id})
		isSure := !slices.ContainsFunc(staying, isForgotten)
		if isSure && p.canAdd(voters, staying, spares, len(voters)) {
			return fmt.Errorf("%w: node %d, spares %v", errDead, id, spares)
		}
	}
	want := maxVoters
	if len(voters) < minVoters {
		want = minVoters
	}
	if len(dead) == 0 && len(voters) < want && p.canAdd(voters, voters, spares, want) {
		return fmt.Errorf("the spares %v are not promoted", spares)
	}
	return nil
}

// canAdd tries each choice of spares that brings some voters to a number.
func (p *process) canAdd(before, voters, spares []core.NodeID, want int) bool {
	if len(voters) == want {
		return !givesMajority(func(id core.NodeID) string { return p.zones[id] }, before, voters)
	}
	for i, id := range spares {
		if p.canAdd(before, append(slices.Clone(voters), id), spares[i+1:], want) {
			return true
		}
	}
	return false
}
