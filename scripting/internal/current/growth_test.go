package current

import "testing"

func TestLongCallIsJudgedByWhatItsFunctionHasDone(t *testing.T) {
	for _, c := range []struct {
		sum  growthSum
		want int
	}{
		{growthSum{}, 1},
		{growthSum{bytes: 0, calls: 1}, 0},
		{growthSum{bytes: growthSlack + 1, calls: 1}, 1},
		{growthSum{bytes: -1, calls: 1}, -1},
	} {
		g := Growth{sums: map[string]growthSum{"save": c.sum}}
		if got := g.Expected([]byte("save"), make([]byte, maxTrialBytes+1)); got != c.want {
			t.Errorf("after %+v: got %d, want %d", c.sum, got, c.want)
		}
	}
}
