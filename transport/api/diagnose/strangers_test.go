package diagnose

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// displaced returns the answers of nodes 1 and 2, and those of a separate cluster whose first node
// has the address of node 3.
func displaced(w []Node) (own, separate []Node) {
	discovering(w, core.DiscoveryMember)
	separate = healthyNodes()
	var seen []core.DiscoveredNode
	for i := range separate {
		n, d := &separate[i], discovered(3+i, separate[i].ID, core.DiscoveryMember)
		n.Endpoint, n.Status.History, d.History = d.API, &core.History{ID: 5}, 5
		n.Status.Discovery = &core.DiscoveryStatus{DiscoveredNode: d}
		seen = append(seen, d)
	}
	separate[0].discovery().Seen = slices.Clone(seen[1:])
	seen[0].Stranger, seen[0].InPlaceOf = true, 3
	silent(w, 3)
	for i := range w[:2] {
		w[i].Status.History, w[i].discovery().Seen = &core.History{ID: 7}, seen[:1]
		w[i].Status.Peers[1].Error = trouble.OtherHistory
		groupOf(&w[i]).Members[2].API = "e:3"
	}
	return w[:2], separate
}

func TestStrangerAtTheAddressOfAMemberIsLeftAlone(t *testing.T) {
	for name, asked := range map[string]func(own, separate []Node) []Node{
		"not asked":       func(own, _ []Node) []Node { return own },
		"asked first":     func(own, separate []Node) []Node { return append(separate[:1], own...) },
		"in the majority": func(own, separate []Node) []Node { return append(separate, own...) },
		"it refuses the client": func(own, separate []Node) []Node {
			n := &separate[0]
			n.public, n.Status, n.Err = n.Status, nil, errors.New("denied")
			return append(own, *n)
		},
	} {
		causes := "error down"
		if name == "in the majority" { // the other two endpoints were never those of members
			causes += ", warning wrong_cluster, warning wrong_cluster"
		}
		t.Run(name, scenario{
			func(w []Node) []Node { return asked(displaced(w)) }, causes,
			[]string{"3 voters, 2 answer", "separate cluster", "any other address",
				"--data DIR --endpoints 1=e:1,2=e:2\n"},
			[]string{"keep history", "data directory away", "out of the data path", "rejoin"},
		}.check)
	}
}

func TestEndpointOfASeparateClusterIsAFinding(t *testing.T) {
	scenario{func(w []Node) []Node {
		own, separate := displaced(w)
		for i := range own {
			groupOf(&own[i]).Members = groupOf(&own[i]).Members[:2]
			own[i].Status.Peers, own[i].discovery().Seen[0].InPlaceOf = own[i].Status.Peers[:1], 0
		}
		return append(own, separate[0])
	}, "warning wrong_cluster", []string{"e:3 leads to a separate cluster"}, nil}.check(t)
}

func TestNodesOfASeparateClusterAreNotAsked(t *testing.T) {
	own, separate := displaced(healthyNodes())
	if got := seenCandidates(append(separate[:1], own...)); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestGatewayOfTheSeparateClusterKeepsItsNodes(t *testing.T) {
	own, separate := displaced(healthyNodes())
	if v := NewViewOf(append(own, separate...), 9, 5); len(v.answered()) != 3 {
		t.Errorf("got %s", v.Summary())
	}
}
