package roster

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// viewOfZones returns the view of leader 1. Each word is the zone of a member; a voter is followed
// by ! if it is silent, and ? is a silent voter whose zone is not known.
func viewOfZones(voters, spares string) View {
	v := View{Found: map[core.NodeID]Found{}, Zones: map[core.NodeID]string{}}
	v.Raft = raft.Status{ID: 1, Role: raft.Leader, Term: 1, Counted: true, Settled: true}
	for i, word := range strings.Fields(voters + " " + spares) {
		m := core.Member{ID: core.NodeID(i + 1), Role: core.Voter, Addr: core.Addr(word)}
		if i >= len(strings.Fields(voters)) {
			m.Role, v.Found[m.ID] = core.Learner, Found{}
		}
		v.Zones[m.ID] = strings.TrimRight(word, "!?")
		v.Raft.Membership.Members = append(v.Raft.Membership.Members, m)
		v.Raft.Peers = append(v.Raft.Peers, raft.Peer{
			ID: m.ID, Member: m, Active: v.Zones[m.ID] == word, Current: true, Counts: true,
		})
	}
	return v
}

// stepAmongZones returns the step for viewOfZones after a long time.
func stepAmongZones(voters, spares string) (steps []core.ChangeStep, unreplaced string) {
	r, v := New(Config{}), viewOfZones(voters, spares)
	r.Step(v, second)
	return r.Step(v, second+DefaultReplaceAfter).Steps, r.Unreplaced()
}

func TestSpareThatWouldGiveAMajorityDoesNotHideAnother(t *testing.T) {
	got, _ := stepAmongZones("a b a", "b b a")
	want := []core.ChangeStep{
		{Op: core.ChangePromote, Node: 4, Now: true}, {Op: core.ChangePromote, Node: 6, Now: true},
	}
	if !slices.Equal(got, want) {
		t.Errorf("promotion: got %v, want %v", got, want)
	}
	got, _ = stepAmongZones("a b! b b a", "a b")
	want = []core.ChangeStep{{Op: core.ChangeReplace, Node: 2, By: 7}}
	if !slices.Equal(got, want) {
		t.Errorf("exchange: got %v, want %v", got, want)
	}
}

func TestSilentVoterOfAnUnknownZoneMayBeInThatOfTheSpare(t *testing.T) {
	got, why := stepAmongZones("a b b ? ?", "a")
	if len(got) > 0 || !strings.Contains(why, "zone of node 4 is not known") {
		t.Errorf("got %v and %q, although zone a may get three of five voters", got, why)
	}
	got, _ = stepAmongZones("a b b ? ?", "a c")
	if want := []core.ChangeStep{{Op: core.ChangeReplace, Node: 4, By: 7}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAddressOfAVoterGivesNoVoteThatAnExchangeWouldRefuse(t *testing.T) {
	for _, c := range []struct {
		voters string
		q      Request
		want   core.NodeID
	}{
		{"a b c!", Request{Addr: "c!", Zone: "c"}, 3},
		{"a b c!", Request{Addr: "c!", Zone: "d"}, 3},
		{"a b c!", Request{Addr: "c!", Zone: "a"}, 4},
		{"a b c!", Request{Addr: "c!", Zone: "c", IsLearner: true}, 4},
		{"a b c!", Request{Addr: "c!", Zone: "a", IsLearner: true, Want: 3}, 3},
		{"a b a!", Request{Addr: "a!", Zone: "a"}, 3},
		{"a b ?", Request{Addr: "?", Zone: "a"}, 3},
	} {
		r, v := New(Config{}), viewOfZones(c.voters, "")
		r.Step(v, second)
		if got, err := r.Admit(v, c.q, second+VacantAfter); err != nil || got.Node != c.want {
			t.Errorf("%s, %+v: got node %d and %v, want node %d", c.voters, c.q, got.Node, err, c.want)
		}
	}
}

func TestAnswerDuringAChangeEndsTheSilence(t *testing.T) {
	r, silent, q := New(Config{}), viewOfZones("a b c!", ""), Request{Addr: "c!", Zone: "c"}
	r.Step(silent, second)
	r.Observe(viewOfZones("a b c", "").Raft, 5*second)
	if got, err := r.Admit(silent, q, second+VacantAfter); err == nil {
		t.Errorf("got node %d, which has answered 6 s ago", got.Node)
	}
	if _, err := r.Admit(silent, q, 5*second+VacantAfter); err != nil {
		t.Error(err)
	}
}
