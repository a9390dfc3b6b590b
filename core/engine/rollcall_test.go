package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func forced(t *testing.T, steps ...core.ChangeStep) core.Request {
	return asking(t, core.Change{Force: true, Steps: steps})
}

func TestChangeThatCannotCommitIsNotBegun(t *testing.T) {
	for _, silence := range []int{0, 150} { // before and after the leader notices
		p, leader := poolWithLearners(t)
		id := leader.engine.config.Node
		dead, live := id%3+1, (id+1)%3+1
		for _, steps := range [][]core.ChangeStep{
			{step(core.ChangeRemove, live)}, {step(core.ChangeDemote, live)},
			{step(core.ChangeRemove, id)}, {step(core.ChangePromote, 4)}, {step(core.ChangeAdd, 6)},
		} {
			clear(p.cut)
			p.sleep(150)
			p.cut[dead], p.cut[4] = true, true
			p.sleep(silence)
			before := leader.membership()
			got := said(p.do(leader, forced(t, steps...)))
			if !strings.HasPrefix(got, "unsafe: the cluster would stop") || leader.membership() != before {
				t.Fatalf("%v after %d ticks: got %s, and %s", steps, silence, got, leader.membership())
			}
		}
	}
}

func TestChangeNeedsTheOldMajority(t *testing.T) {
	p := newPool(t, Config{}, 1, 2, 3)
	leader := p.lead()
	id := leader.engine.config.Node
	a, b := id%3+1, (id+1)%3+1
	p.cut[a], p.cut[b] = true, true
	got := said(p.do(leader, forced(t, step(core.ChangeRemove, a), step(core.ChangeRemove, b))))
	if got == "ok" || leader.membership() != "voters=1,2,3" {
		t.Errorf("got %s, and %s", got, leader.membership())
	}
}

func TestLearnerThatHasJustDiedIsNotPromoted(t *testing.T) {
	p, leader := poolWithLearners(t)
	p.cut[leader.engine.config.Node%3+1], p.cut[4] = true, true
	leader.ask(notes{}, change(t, step(core.ChangePromote, 4)))
	p.sleep(200)
	if got := leader.membership(); !leader.leads() || !strings.HasPrefix(got, "voters=1,2,3 ") {
		t.Errorf("got %s", got)
	}
}

func TestShrinkNeedsForceBesideASilentVoterAndBelowThree(t *testing.T) {
	p := newPool(t, Config{}, 1, 2, 3, 4, 5, 6)
	leader := p.lead()
	nth := func(n core.NodeID) core.NodeID { return (leader.engine.config.Node+n-1)%6 + 1 }
	wants := func(q core.Request, want string) {
		t.Helper()
		if got := said(p.do(leader, q)); !strings.HasPrefix(got, want) {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	wants(change(t, step(core.ChangeRemove, nth(1))), "ok")
	p.cut[nth(2)] = true
	wants(change(t, step(core.ChangeRemove, nth(3))), fmt.Sprintf("unsafe: the number of tolerated "+
		"failures would fall from 1 to 0, because node %d does not answer", nth(2)))
	wants(forced(t, step(core.ChangeRemove, nth(3))), "ok")
	wants(change(t, step(core.ChangeRemove, nth(2))), "ok")
	wants(change(t, step(core.ChangeRemove, nth(4))), "unsafe: the number of tolerated failures")
}

func TestAddressOfALiveMemberIsRefused(t *testing.T) {
	p := newPool(t, Config{}, 1, 2, 3)
	leader := p.lead()
	id := leader.engine.config.Node
	dead, live := id%3+1, (id+1)%3+1
	at := func(op core.ChangeOp, node, of core.NodeID) core.ChangeStep {
		addr, _ := leader.engine.Addr(core.DefaultGroup, of)
		return core.ChangeStep{Op: op, Node: node, Addr: addr, Learner: op == core.ChangeAdd}
	}
	p.cut[dead] = true
	for _, s := range []core.ChangeStep{
		at(core.ChangeAdd, 4, id), at(core.ChangeAdd, 4, live), at(core.ChangeAddress, dead, live),
	} {
		if got := said(p.do(leader, forced(t, s))); !strings.Contains(got, "which is running") {
			t.Errorf("%v: got %s", s, got)
		}
	}
	for _, steps := range [][]core.ChangeStep{ // a pool delivers by id
		{at(core.ChangeAdd, 4, dead)},
		{at(core.ChangeAddress, id, live), at(core.ChangeAddress, live, id)},
		{at(core.ChangeAddress, live, dead)},
	} {
		if got := said(p.do(leader, change(t, steps...))); got != "ok" {
			t.Errorf("%v: got %s", steps, got)
		}
	}
}
