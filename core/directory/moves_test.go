package directory

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// stalled has group 10 in a stalled move from node 3 to node 4, and group 20 ready on nodes 1 to 3.
func stalled(t *testing.T) *Directory {
	return after(t, fixture(t), reportOf(20, 1, 1, 2, 3),
		Change{Op: OpPlan, Node: 3, Moves: []Move{{10, 3, 4, 1}}}, placing(10, 1, 1, 2, 4),
		Change{Op: OpStall, Group: 10, Epoch: 2, Stalled: true})
}

func wantCode(t *testing.T, d *Directory, c Change, code string) {
	t.Helper()
	if _, f := next(d, c); f == nil || f.Code != code {
		t.Errorf("%s: got %v, want %s", Encode(c), f, code)
	}
}

func TestOnlyAMoveThatAdvancesHoldsUpOthers(t *testing.T) {
	d, plan := stalled(t), Change{Op: OpPlan, Moves: []Move{{20, 3, 5, 1}}}
	wantCode(t, d, plan, CodePending) // as in version 0.3
	plan.Strict = true
	wantCode(t, after(t, d, Change{Op: OpStall, Group: 10, Epoch: 2}), plan, CodePending)
	d = after(t, d, plan, placing(20, 1, 1, 2, 5), reportOf(20, 2, 1, 2, 5))
	if g := d.Group(10); !g.IsMoving() || g.Cancelled || d.IsAdvancing() {
		t.Errorf("got %s, want the stalled move as it was", Encode(g))
	}
	if d = after(t, d, reportOf(10, 2, 1, 2, 4)); d.Group(10).Stalled {
		t.Error("a move that has ended is stalled")
	}
	wantCode(t, d, Change{Op: OpStall, Group: 10, Epoch: 2, Stalled: true}, CodeOutdated)
}

func TestPlanTurnsBackAStalledMoveThatIsInItsWay(t *testing.T) {
	for name, plan := range map[string]Change{
		"another target":        {Op: OpPlan, Strict: true, Moves: []Move{{10, 3, 5, 1}}},
		"a drain of its target": {Op: OpPlan, Strict: true, Node: 4},
	} {
		if g := after(t, stalled(t), plan).Group(10); !g.Cancelled {
			t.Errorf("%s: got %s, want a cancelled move", name, Encode(g))
		}
	}
}

func TestPlanKeepsTheWaitingMovesOfOtherGroups(t *testing.T) {
	d := after(t, fixture(t), reportOf(20, 1, 1, 2, 3), Change{Op: OpDown, Node: 4, Down: true},
		Change{Op: OpPlan, Moves: []Move{{10, 3, 4, 1}, {20, 3, 4, 1}}},
		Change{Op: OpPlan, Strict: true, Moves: []Move{{20, 3, 5, 1}}})
	if want := []Move{{10, 3, 4, 1}, {20, 3, 5, 1}}; !slices.Equal(d.Plan, want) {
		t.Errorf("got %v, want %v", d.Plan, want)
	}
}

func TestCreationDoesNotChooseANodeThatWasDrainedMeanwhile(t *testing.T) {
	d, c := after(t, fixture(t), Change{Op: OpPlan, Node: 3}), creation(30, "shop")
	after(t, d, c) // as in version 0.3
	c.Strict = true
	wantCode(t, d, c, CodeOutdated)
}

func TestReleaseNeedsTheCurrentEpochAndANodeWithoutAPlace(t *testing.T) {
	d, release := fixture(t), Change{Op: OpRelease, Group: 10, Epoch: 1, Node: 5}
	if _, ok := after(t, d, release).Group(10).Removal(5); !ok {
		t.Error("node 5 has no removal")
	}
	wantCode(t, after(t, d, release), release, CodeOutdated)
	wantCode(t, d, Change{Op: OpRelease, Group: 10, Epoch: 1, Node: 3}, CodeOutdated)
	wantCode(t, after(t, d, moveAndBack, placing(10, 1, 1, 2, 4), reportOf(10, 2, 1, 2, 4)), release,
		CodeOutdated)
}

// moving returns the change that moves a group from the nodes 1 to 3.
func moving(id core.GroupID, isSmall bool, to ...core.NodeID) Change {
	return Change{Op: OpMove, Group: id, Epoch: 1, Replicas: to, Leader: to[0], Small: isSmall}
}

// crowd has the groups 100 to 119 ready on the nodes 1 to 3.
func crowd(t *testing.T) *Directory {
	d := fixture(t)
	for id := core.GroupID(100); id < 120; id++ {
		d = after(t, d, creation(id, fmt.Sprint("m", id)), reportOf(id, 1, 1, 2, 3))
	}
	return d
}

func TestNodeIsInOneLargeMoveAndSeveralSmallOnes(t *testing.T) {
	d := after(t, crowd(t), moving(10, false, 1, 4, 5))
	wantCode(t, d, moving(119, false, 1, 2, 4), CodePending)
	for i := range core.GroupID(MaxSmallMoves) {
		d = after(t, d, moving(100+i, true, 1, 2, 4))
	}
	wantCode(t, d, moving(119, true, 1, 2, 5), CodePending)
	d = after(t, d, reportOf(10, 2, 1, 4, 5), moving(118, false, 1, 2, 4), reportOf(100, 2, 1, 2, 4),
		moving(119, true, 1, 2, 5))
	if g := d.Group(100); g.Small {
		t.Errorf("got %s after its move", Encode(g))
	}
}

func TestDigestOfAPlanIsThatOfItsJSON(t *testing.T) {
	plan := Change{Op: OpPlan}
	for _, id := range []core.GroupID{100, 101, 10, 100, 102, 103, 104} {
		plan.Moves = append(plan.Moves, Move{id, 3, 4, 1})
	}
	skip := func(id core.GroupID) Change {
		return Change{Op: OpPlace, Group: id, Epoch: 1, Skip: true}
	}
	d := crowd(t)
	for _, c := range []Change{
		plan, skip(10), {Op: OpDown, Node: 5, Down: true}, skip(104), skip(100),
		{Op: OpDrop, Group: 102}, skip(100), skip(101), skip(103),
	} {
		d = after(t, d, c)
		if want := strictjson.Digest(head{d, len(d.Groups)}) ^ d.groupDigest; d.Digest() != want {
			t.Errorf("after %s: got %x, want %x", Encode(c), d.Digest(), want)
		}
	}
}

func TestSetChecksItsNodes(t *testing.T) {
	for fields, want := range map[string]string{
		`"set","name":"a","nodes":[6,4,5]`:          "<nil>",
		`"set","name":"a","nodes":[4],"replicas":1`: "<nil>",
		`"set","name":"a","nodes":[]`:               "odd number",
		`"set","name":"a","nodes":[4,5]`:            "odd number",
		`"set","name":"a","nodes":[4,4,5]`:          "different ids",
		`"set","name":"a","nodes":[0,4,5]`:          "different ids",
		`"set","name":"a","nodes":[4],"replicas":3`: "as many nodes",
		`"set","name":"default","nodes":[1,2,3]`:    "every node holds",
		`"create","name":"a","nodes":[1,2,3]`:       "takes no nodes",
	} {
		_, err := DecodeRequest([]byte(`{"verb":` + fields + `}`))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", fields, err, want)
		}
	}
}
