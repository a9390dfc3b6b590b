package roster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// viewOf returns the view of node 1, which leads. Each word describes the next member by letters:
// v voter, l learner, j joining, then x silent, b behind, n without discovery, k with --learner,
// d another disk than discovery has found. A zone may follow after a slash.
func viewOf(members string) View {
	v := View{
		Raft:  raft.Status{ID: 1, Role: raft.Leader, Term: 1, Counted: true, Settled: true},
		Found: map[core.NodeID]Found{}, Zones: map[core.NodeID]string{},
		Moved: map[core.NodeID]core.Addr{},
	}
	roles := map[byte]core.Role{'v': core.Voter, 'l': core.Learner, 'j': core.Learner | core.Joining}
	for i, word := range strings.Fields(members) {
		letters, zone, _ := strings.Cut(word, "/")
		has := func(letter string) bool { return strings.Contains(letters, letter) }
		id := core.NodeID(i + 1)
		m := core.Member{ID: id, Role: roles[letters[0]], Addr: core.Addr(fmt.Sprintf("h%d:1", id))}
		v.Raft.Membership.Members, v.Zones[id] = append(v.Raft.Membership.Members, m), zone
		v.Raft.Peers = append(v.Raft.Peers, raft.Peer{
			ID: id, Member: m, Disk: 7, Counts: has("v"), Active: id != 1 && !has("x"),
			Current: !has("x") && !has("b"),
		})
		if id != 1 && !has("x") && !has("n") {
			found := Found{Addr: m.Addr, Disk: 7, IsLearner: has("k")}
			if has("d") {
				found.Disk++
			}
			v.Found[id] = found
		}
	}
	return v
}

func text(steps []core.ChangeStep) string {
	var words []string
	for _, s := range steps {
		word := fmt.Sprintf("%s %d %s", s.Op, s.Node, s.Addr)
		if s.By != 0 {
			word += fmt.Sprint("by ", s.By)
		}
		words = append(words, strings.TrimSpace(word))
	}
	return strings.Join(words, ", ")
}

func TestStep(t *testing.T) {
	for _, c := range []struct {
		members string
		seconds core.Instant
		want    string
	}{
		{"v l l", 9, ""},
		{"v l l", 10, "promote 2, promote 3"},
		{"v l", 10, ""},
		{"v v l l", 10, "promote 3"},
		{"v v v l", 10, ""},
		{"v v v l l l", 10, "promote 4, promote 5"},
		{"v v v v l", 10, "promote 5"},
		{"v v v v v l l", 10, ""},
		{"v v vx l l", 10, ""},
		{"v v v j l l", 10, ""},
		{"v v v jx l l", 10, "promote 5, promote 6"},
		{"v v lx lb ln lk ld", 10, ""},
		{"v/a l/a l/b l/b l/c", 10, "promote 3, promote 5"},
		{"v/a l/b l/b", 10, "promote 2, promote 3"},
		{"v/a v/b v/c l/a l/a", 10, ""},
		{"v/a v/b v/c l/a l/a l/c", 10, "promote 4, promote 6"},

		{"v v vx l", 299, ""},
		{"v v vx l", 300, "replace 3 by 4"},
		{"v v vn l", 300, ""},
		{"v v vx lx lb ln lk", 300, ""},
		{"v v v lx l", 300, ""},
		{"v/a v/b vx/c l/a", 300, ""},
		{"v/a v/b vx/c l/a l/d", 300, "replace 3 by 5"},
		{"v/a v/b vx/a l/a", 300, "replace 3 by 4"},
		{"v/a v/a v/b vx/b vx/a l/a", 300, "replace 4 by 6"},
		{"v/a v/a v/b vx/c vx/b l/a", 300, ""},
	} {
		r, v := New(Config{ReplaceAfter: 300 * second}), viewOf(c.members)
		r.Step(v, second)
		if got := text(r.Step(v, (1+c.seconds)*second).Steps); got != c.want {
			t.Errorf("%s after %d s: got %q, want %q", c.members, c.seconds, got, c.want)
		}
	}
}

func TestSilenceCountsUnderOneLeaderWithoutAnAnswer(t *testing.T) {
	dead := viewOf("v v vx l")
	nextTerm, follower := dead, dead
	nextTerm.Raft.Term++
	follower.Raft.Role = raft.Follower
	for name, between := range map[string]View{
		"an answer": viewOf("v v v l"), "another term": nextTerm, "a follower": follower,
		"a spare that lags": viewOf("v v vx lb"),
	} {
		r := New(Config{})
		r.Step(dead, 0)
		r.Step(between, 295*second)
		if got := text(r.Step(dead, 301*second).Steps); got != "" {
			t.Errorf("after %s: got %q", name, got)
		}
		if got := text(r.Step(dead, 601*second).Steps); got != "replace 3 by 4" {
			t.Errorf("long after %s: got %q", name, got)
		}
	}
}

func TestUnreplacedSaysWhy(t *testing.T) {
	for members, want := range map[string]string{
		"v v vx": "no spare can take the place of node 3",
		"v/a v/b vx/c l/a": "no spare can take the place of node 3: each would give its zone a " +
			"majority of the voters",
		"v v vx l": "", "v v v": "",
	} {
		r, v := New(Config{}), viewOf(members)
		r.Step(v, 0)
		r.Step(v, DefaultReplaceAfter)
		if got := r.Unreplaced(); got != want {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
	r, v := New(Config{ReplaceAfter: -1}), viewOf("v v vx l")
	r.Step(v, 0)
	if a := r.Step(v, 100*DefaultReplaceAfter); len(a.Steps) > 0 || r.Unreplaced() != "" {
		t.Errorf("with replacements off: got %+v, %q", a, r.Unreplaced())
	}
}

// The package is pure, and so cannot import the default of the flag.
func TestDefaultIsThatOfTheFlag(t *testing.T) {
	if want := core.Instant(defaults.ReplaceVoteAfter); DefaultReplaceAfter != want {
		t.Errorf("got %d, want %d", DefaultReplaceAfter, want)
	}
}

func TestSuccessors(t *testing.T) {
	for members, want := range map[string]string{
		"v v v l": "map[1:4 2:4 3:4]", "v/a v/b v/c l/b": "map[2:4]", "v v v lk": "map[]",
		"v v vx v l": "map[]",
	} {
		r, v := New(Config{}), viewOf(members)
		r.Step(v, 0)
		if got := fmt.Sprint(r.Successors(v, SpareAfter)); got != want {
			t.Errorf("%s: got %s, want %s", members, got, want)
		}
	}
}

func TestAddressesOfMembersThatAnswerAreRecordedTogether(t *testing.T) {
	v := viewOf("v v v lx")
	v.Moved = map[core.NodeID]core.Addr{1: "h2:1", 2: "h1:1", 3: "h3:1", 4: "h9:1"}
	if got := text(New(Config{}).Step(v, 0).Steps); got != "address 1 h2:1, address 2 h1:1" {
		t.Errorf("got %q", got)
	}
	v.Raft.Settled = false
	if got := text(New(Config{}).Step(v, 0).Steps); got != "" {
		t.Errorf("during a change: got %q", got)
	}
}

func TestAdmit(t *testing.T) {
	elsewhere := func(v *View) { v.Found[3] = Found{Addr: "h9:1"} }
	retired := func(v *View) { v.Raft.Membership.Retired.IDs = []core.NodeID{5, 8} }
	for _, c := range []struct {
		members string
		change  func(*View)
		q       Request
		seconds core.Instant
		want    string
	}{
		{"v v v", nil, Request{Addr: "new:1"}, 0, "4: add 4 new:1"},
		{"v v v", retired, Request{Addr: "new:1"}, 0, "9: add 9 new:1"},
		{"v v v", nil, Request{Addr: "new:1", Above: 6}, 0, "7: add 7 new:1"},
		{"v v vx", nil, Request{Addr: "h3:1", Above: 3}, 10, "4: add 4 h3:1"},
		{"v v vx", nil, Request{Addr: "H3:1"}, 10, "3: "},
		{"v v vx", nil, Request{Addr: "h3:1"}, 9, "once that has been silent for 10 s"},
		{"v v vn", nil, Request{Addr: "h3:1"}, 10, "still answers the leader"},
		{"v v v", nil, Request{Addr: "h1:1"}, 10, "still answers the leader"},
		{"v v v", elsewhere, Request{Addr: "h3:1"}, 10, "which runs at h9:1"},
		{"v v vx", elsewhere, Request{Addr: "h3:1"}, 10, "4: add 4 h3:1"},
		{"v v vx", nil, Request{Addr: "new:1", Want: 3}, 10, "3: "},
		{"v v v", nil, Request{Addr: "new:1", Want: 3}, 10, "which runs at h3:1"},
		{"v v v", retired, Request{Addr: "new:1", Want: 6}, 0, "6: add 6 new:1"},
		{"v v v", retired, Request{Addr: "new:1", Want: 5}, 0, "node 5 was removed"},
		{strings.Repeat("v ", core.MaxMembers), nil, Request{Addr: "new:1"}, 0, "64 members"},
	} {
		r, v := New(Config{}), viewOf(c.members)
		if c.change != nil {
			c.change(&v)
		}
		r.Step(v, 0)
		g, err := r.Admit(v, c.q, c.seconds*second)
		got := fmt.Sprintf("%d: %s", g.Node, text(g.Steps))
		if err != nil && !strings.Contains(err.Error(), c.want) || err == nil && got != c.want {
			t.Errorf("%s, %+v: got %q, %v; want %q", c.members, c.q, got, err, c.want)
		}
	}
}

func TestSilentMemberKeepsItsIDLongerWhileOthersMove(t *testing.T) {
	r, v, q := New(Config{}), viewOf("v v vx"), Request{Addr: "h3:1"}
	v.Moved[2] = "h9:1"
	r.Step(v, 0)
	if g, err := r.Admit(v, q, settleTime-1); err == nil {
		t.Errorf("got %+v", g)
	}
	if g, err := r.Admit(v, q, settleTime); err != nil || g.Node != 3 {
		t.Errorf("later: got %+v, %v", g, err)
	}
}

func TestRepeatedRequestGetsTheSameIDAtOnce(t *testing.T) {
	r, q := New(Config{}), Request{Addr: "h4:1"}
	first, err := r.Admit(viewOf("v v v"), q, 0)
	if err != nil || !first.Steps[0].Learner {
		t.Fatalf("got %+v, %v; want a learner", first, err)
	}
	r.Added(first.Node, 0)
	v := viewOf("v v v lx")
	if g, err := r.Admit(v, q, second); err != nil || g.Node != first.Node || g.Steps != nil {
		t.Errorf("got %+v, %v", g, err)
	}
	v.Raft.Role = raft.Follower
	if _, err := r.Admit(v, q, second); !errors.Is(err, ErrNotReady) {
		t.Errorf("a follower: got %v", err)
	}
}

func TestIsFormed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*raft.Status)
		want   bool
	}{
		"three voters": {func(*raft.Status) {}, true},
		"uncommitted":  {func(s *raft.Status) { s.Settled = false }, false},
		"a follower":   {func(s *raft.Status) { s.Role, s.Settled = raft.Follower, false }, true},
		"just joined":  {func(s *raft.Status) { s.Membership.Placed = false }, false},
		"joint":        {func(s *raft.Status) { s.Membership.Members[0].Role |= core.Outgoing }, false},
		"two voters":   {func(s *raft.Status) { s.Membership.Members[2].Role = core.Learner }, false},
	} {
		s := viewOf("v v v").Raft
		s.Membership.Placed = true
		c.change(&s)
		if got := IsFormed(s); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
