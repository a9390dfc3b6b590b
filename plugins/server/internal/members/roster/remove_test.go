package roster

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

const day = 24 * 3600 * second

// withTransients returns a view at core.LevelTransient in which some members are transient.
func withTransients(v View, ids ...core.NodeID) View {
	v.Raft.Membership.Level = core.LevelTransient
	v.IsNeeded = func(core.NodeID) bool { return false }
	for _, id := range ids {
		v.Raft.Peers[id-1].Member.Transient = true
	}
	return v
}

func TestTransientLearnerIsRemovedAfterADayOfSilence(t *testing.T) {
	for name, c := range map[string]struct {
		members string
		config  Config
		change  func(*View) // after an hour
		at      core.Instant
		want    string
	}{
		"a day":         {"v v v lx", Config{}, nil, day, "remove 4"},
		"almost a day":  {"v v v lx", Config{}, nil, day - 1, ""},
		"a short delay": {"v v v lx", Config{ReplaceAfter: 5 * second}, nil, day - 1, ""},
		"no healing":    {"v v v lx", Config{ReplaceAfter: -1}, nil, 9 * day, ""},
		"it answers":    {"v v v ln", Config{}, nil, 9 * day, ""},
		"a voter":       {"v v v vx", Config{}, nil, 9 * day, ""},
		"a promotion":   {"v v v jx", Config{}, nil, 9 * day, ""},
		"not transient": {"v v v ln lx", Config{}, nil, 9 * day, ""},
		"needed": {"v v v lx", Config{}, func(v *View) {
			v.IsNeeded = func(id core.NodeID) bool { return id == 4 }
		}, 9 * day, ""},
		"found":         {"v v v lx", Config{}, func(v *View) { v.Found[4] = Found{} }, 9 * day, ""},
		"a follower":    {"v v v lx", Config{}, func(v *View) { v.Raft.Role = raft.Follower }, day, ""},
		"a new term":    {"v v v lx", Config{}, func(v *View) { v.Raft.Term++ }, day, ""},
		"a day of that": {"v v v lx", Config{}, func(v *View) { v.Raft.Term++ }, 2 * day, "remove 4"},
	} {
		r, v := New(c.config), withTransients(viewOf(c.members), 1, 2, 3, 4)
		r.Step(v, 0)
		if c.change != nil {
			c.change(&v)
		}
		r.Step(v, 3600*second)
		if got := text(r.Step(v, c.at).Steps); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestJoinAtTheLimitRemovesOnlyATransientLearner(t *testing.T) {
	q := Request{Addr: "new:1", Vacancy: Vacancy{After: second}}
	r, v := New(Config{}), withTransients(fullView("v v v lx lx"))
	r.Observe(v.Raft, 0)
	if g, err := r.Admit(v, q, second); err == nil || !strings.Contains(err.Error(), "the limit") {
		t.Errorf("got %+v, %v", g, err)
	}
	if g, err := r.Admit(withTransients(v, 5), q, second); err != nil || g.Steps[0].Node != 5 {
		t.Errorf("got %+v, %v; want the removal of node 5", g, err)
	}
}

// A node that is added may never answer.
func TestNewMemberIsTransientUnlessItHasFlags(t *testing.T) {
	for _, c := range []struct {
		v    View
		q    Request
		want bool
	}{
		{withTransients(viewOf("v v v")), Request{}, true},
		{withTransients(viewOf("v v v")), Request{Want: 7}, false},
		{withTransients(viewOf("v v v")), Request{IsLearner: true}, false},
		{viewOf("v v v"), Request{}, false},
	} {
		if g, err := New(Config{}).Admit(c.v, c.q, 0); err != nil || g.Steps[0].Transient != c.want {
			t.Errorf("%+v at level %d: got %+v, %v", c.q, c.v.Raft.Membership.Level, g, err)
		}
	}
}
