package roster

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// fullView is viewOf with learners that answer, up to the limit of members.
func fullView(members string) View {
	return viewOf(members + strings.Repeat(" l", core.MaxMembers-len(strings.Fields(members))))
}

func TestJoinAtTheLimitRemovesADeadLearner(t *testing.T) {
	const refusal, wait = "remove those that are gone", "once node 4 has been silent for 300 s"
	rule := Vacancy{After: 300 * second}
	holding := Vacancy{After: rule.After, Holders: []core.NodeID{4}}
	for _, c := range []struct {
		members string
		rule    Vacancy
		change  func(*View) // after 100 s
		seconds core.Instant
		want    string
	}{
		{"v v v lx lx", rule, nil, 300, "remove 4, add 65 new:1"},
		{"v v v lx lx", rule, nil, 299, wait},
		{"v v v lx lx", holding, nil, 300, "remove 5, add 65 new:1"},
		{"v v v lx", holding, nil, 300, refusal},
		{"v v v lx", Vacancy{}, nil, 300, refusal},
		{"v v v lx", Vacancy{After: -1}, nil, 300, refusal},
		{"v v vx jx ln", rule, nil, 300, refusal},
		{"v v v lx", rule, func(v *View) { v.Found[4] = Found{Addr: "h9:1"} }, 300, refusal},
		{"v v v lx", rule, func(v *View) { v.Raft.Peers[3].Active = true }, 300, refusal},
		{"v v v lx", rule, func(v *View) { v.Raft.Term++ }, 399, wait},
		{"v v v lx", rule, func(v *View) { v.Raft.Term++ }, 400, "remove 4, add 65 new:1"},
		{"v v v ln lx", rule, func(v *View) { v.Raft.Peers[3].Active = false }, 900, "remove 5"},
	} {
		r, v := New(Config{}), fullView(c.members)
		r.Observe(v.Raft, 0)
		r.Observe(v.Raft, 99*second)
		if c.change != nil {
			c.change(&v)
		}
		r.Observe(v.Raft, 100*second)
		g, err := r.Admit(v, Request{Addr: "new:1", Vacancy: c.rule}, c.seconds*second)
		got := text(g.Steps)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, %+v, after %d s: got %q, want %q", c.members, c.rule, c.seconds, got, c.want)
		}
	}
}

// The list of retired ids overflows, and its floor passes the voters and node 4.
func TestJoinsGoOnBeyondTheListOfRetiredIDs(t *testing.T) {
	r, v := New(Config{}), fullView("v v v"+strings.Repeat(" lx", core.MaxMembers-3))
	q := Request{Addr: "new:1", Vacancy: Vacancy{After: second, Holders: []core.NodeID{4}}}
	r.Observe(v.Raft, 0)
	const joins = 2 * core.MaxRetired
	for i := range core.NodeID(joins) {
		if i == joins-1 {
			q.Vacancy.Holders = nil
		}
		g, err := r.Admit(v, q, core.Instant(i+1)*second)
		if err != nil || g.Node != core.MaxMembers+1+i {
			t.Fatalf("join %d: got %+v, %v", i, g, err)
		}
		before, dead := v.Raft.Membership, g.Steps[0].Node
		at := slices.IndexFunc(before.Members, func(m core.Member) bool { return m.ID == dead })
		joined := core.Member{ID: g.Node, Role: core.Learner, Addr: "gone:1"}
		next := before.Enter(append(slices.Delete(slices.Clone(before.Members), at, at+1), joined))
		if err := next.Check(); err != nil || next.Follows(before) != nil || !next.Gone(dead) {
			t.Fatalf("join %d: got %v after %v: %v", i, next, before, err)
		}
		v.Raft.Membership = next
		v.Raft.Peers = append(slices.Delete(v.Raft.Peers, at, at+1),
			raft.Peer{ID: g.Node, Member: joined})
	}
	if m := v.Raft.Membership; !m.Gone(4) || m.Gone(1) {
		t.Errorf("got %v", m)
	}
	if g, err := r.Admit(v, Request{Addr: "h4:1", Want: 4}, joins*second); err == nil {
		t.Errorf("a removed node gets %+v", g)
	}
}
