package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// inZones returns a healthy cluster with discovery. Each letter is a zone: that of a voter, of a
// spare, or one that the voters were spread over.
func inZones(voters, spares, spreadOver string) (w []Node) {
	zones, healthy := strings.Split(voters+spares, ""), healthyNodes()
	for i, zone := range zones {
		id, status := core.NodeID(i+1), *healthy[min(i, 1)].Status
		g := status.Groups[0]
		status.Node, status.Zone, status.Peers, g.Members = id, zone, nil, nil
		for j := range zones {
			m := core.MemberStatus{ID: core.NodeID(j + 1), Role: "voter",
				Addr: core.Addr(fmt.Sprint("h:", j+1)), Alive: i == 0 && j != 0}
			if j >= len(voters) {
				m.Role = "learner"
			}
			g.Members = append(g.Members, m)
			if j != i {
				status.Peers = append(status.Peers, core.PeerStatus{Node: m.ID, HeardMS: 10})
			}
		}
		status.Groups = []core.GroupStatus{g}
		w = append(w, Node{Endpoint: fmt.Sprint("e:", id), ID: id, Status: &status})
	}
	for i, n := range discovering(w, core.DiscoveryMember) {
		n.discovery().Zone, n.discovery().SpreadOver = zones[i], strings.Split(spreadOver, "")
	}
	return w
}

func TestZoneWithoutWhichNoMajorityIsLeft(t *testing.T) {
	for _, c := range []struct {
		voters, spares, spreadOver string
		advice                     []string // in order; nil: nothing is wrong
	}{
		{"abc", "a", "abc", nil},
		{"aabbc", "", "abc", nil},
		{"aaa", "a", "", nil},
		{"aab", "b", "", nil},
		{"a", "bc", "", nil}, // the leader promotes both
		{"aabc", "", "", []string{"in zone b or c"}},
		{"aaabc", "", "", []string{"in zone b or c"}},
		{"aab", "c", "", []string{"promote 4", "wait", "demote 2"}},
		{"aba", "bc", "abc", []string{"promote 5", "demote 3"}},
		{"aaabb", "c", "", []string{"promote 6", "demote 3"}},
		{"aabb", "c", "", []string{"promote 5"}},
		{"aab", "", "abc", []string{"in zone c", "cluster why again", "restart"}},
		{"ab", "", "abc", []string{"in zone c", "restart"}},
		{"aaa", "bc", "", []string{"promote 4", "demote 3"}},
	} {
		s := scenario{
			change: func([]Node) []Node { return inZones(c.voters, c.spares, c.spreadOver) },
			has:    c.advice,
		}
		if c.advice != nil {
			s.causes = "warning zone_needed"
		}
		t.Run(c.voters+"+"+c.spares, s.check)
	}
}

func TestLearnerInAThirdZoneIsNoSpare(t *testing.T) {
	scenario{change: func([]Node) []Node {
		w := inZones("aab", "c", "")
		w[3].discovery().Learner = true
		return w
	}}.check(t)
}

func TestDeadVoterIsReplacedInItsZone(t *testing.T) {
	dead := func(voters, spares, spreadOver string) func([]Node) []Node {
		return func([]Node) []Node {
			w := inZones(voters, spares, spreadOver)
			silent(w, 3)
			return w
		}
	}
	for name, s := range map[string]scenario{
		"a spare in another zone": {dead("abc", "a", "abc"), "error down",
			[]string{"no spare in a suitable zone", "a host in zone c"},
			[]string{"gives its vote", "cluster remove"}},
		"no spare": {dead("abc", "", "abc"), "error down",
			[]string{"a host in zone c"}, []string{"cluster remove"}},
		"a spare in its zone": {dead("abc", "ac", "abc"), "error down",
			[]string{"gives its vote to a spare (node 5)", "cluster remove 3"}, nil},
		"a spare that the leader cannot promote": {func(w []Node) []Node {
			w = dead("abc", "c", "abc")(w)
			w[0].discovery().Unreplaced = "a reason"
			return w
		}, "error down, warning unreplaced", []string{"its place: a reason"}, []string{"gives its vote"}},
		"two zones": {dead("aba", "a", ""), "error down",
			[]string{"gives its vote to a spare (node 4)", "cluster remove 3"}, []string{"zone"}},
		"a zone has the majority already": {dead("aab", "c", ""), "error down", nil,
			[]string{"demote"}},
	} {
		t.Run(name, s.check)
	}
}
