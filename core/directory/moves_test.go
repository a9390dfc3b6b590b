package directory

import (
	"slices"
	"testing"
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
