package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// poolWithLearners returns three voters and two learners, 4 and 5, that have caught up.
func poolWithLearners(t *testing.T) (*pool, *desk) {
	p := newPool(t, Config{}, 1, 2, 3)
	leader := p.lead()
	for id := core.NodeID(4); id <= 5; id++ {
		add := step(core.ChangeAdd, id)
		add.Learner = true
		if got := said(p.do(leader, change(t, add))); got != "ok" {
			t.Fatalf("add %d: %s", id, got)
		}
		joining := members(1, 2, 3, id)
		joining.Members[3].Role = core.Learner
		p.start(Config{}, id, joining)
	}
	p.sleep(150)
	return p, leader
}

func TestReplaceChecksBothNodesEvenIfForced(t *testing.T) {
	p, leader := poolWithLearners(t)
	dead := leader.engine.config.Node%3 + 1
	replace := func(voter, by core.NodeID) string {
		return said(p.do(leader, asking(t, core.Change{Force: true, Steps: []core.ChangeStep{
			{Op: core.ChangeReplace, Node: voter, By: by},
		}})))
	}
	refuses := func(voter, by core.NodeID, want string) {
		t.Helper()
		if got := replace(voter, by); !strings.Contains(got, want) {
			t.Errorf("replace %d by %d: got %s, want %s", voter, by, got, want)
		}
	}
	refuses(dead, 4, "answers the leader")
	refuses(leader.engine.config.Node, 4, "answers the leader")
	p.cut[dead], p.cut[5] = true, true
	p.sleep(150)
	refuses(dead, 5, "node 5 has not caught up")
	refuses(dead, 9, "node 9 is not a member")
	refuses(dead, leader.engine.config.Node, "is already a voter")
	refuses(5, 4, "node 5 is not a voter")
	if got := replace(dead, 4); got != "ok" {
		t.Fatal(got)
	}
	if got := leader.membership(); !strings.HasSuffix(got, fmt.Sprintf(",4 learners=%d,5", dead)) {
		t.Errorf("got %s, want node 4 as a voter and node %d as a learner", got, dead)
	}
}

func TestImmediatePromotionsAreOneChange(t *testing.T) {
	p, leader := poolWithLearners(t)
	both := change(t, core.ChangeStep{Op: core.ChangePromote, Node: 4, Now: true},
		core.ChangeStep{Op: core.ChangePromote, Node: 5, Now: true})
	p.cut[5] = true
	p.sleep(150)
	if got := said(p.do(leader, both)); !strings.Contains(got, "node 5 has not caught up") {
		t.Errorf("got %s", got)
	}
	p.cut[5] = false
	p.sleep(200)
	if got := said(p.do(leader, both)); got != "ok" || leader.membership() != "voters=1,2,3,4,5" {
		t.Errorf("got %s, and %s", got, leader.membership())
	}
}

func TestSilentLearnersDelayNoVerdict(t *testing.T) {
	p, leader := poolWithLearners(t)
	g := leader.engine.byID[core.DefaultGroup]
	want := func(judges int, reports ...report) {
		t.Helper()
		if got := g.countJudges(&checkpoint{reports: reports}); got != judges {
			t.Errorf("got %d judges, want %d", got, judges)
		}
	}
	want(5)
	p.cut[4], p.cut[5], p.cut[leader.engine.config.Node%3+1] = true, true, true
	p.sleep(150)
	want(3)
	want(4, report{node: 5})
}
