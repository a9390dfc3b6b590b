package discovery

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestSurveyMissesTheMembersThatDoNotAnswer(t *testing.T) {
	s := &surveyor{answers: map[string]answer{}, search: search{
		members: []Peer{{1, "a:1"}, {2, "b:1"}, {3, "c:1"}, {4, "d:1"}, {5, "e:1"}},
		own:     describeRequest{History: 7},
	}}
	for i, n := range []core.DiscoveredNode{
		{Addr: "a:1", State: core.DiscoveryMember, Node: 1, History: 7},
		{Addr: "b:1", State: core.DiscoveryWaiting},                     // it is about to start as node 2
		{Addr: "c:1", State: core.DiscoveryMember, Node: 6, History: 7}, // the address was reused
		{Addr: "d:1", State: core.DiscoveryMember, Node: 4, History: 8},
	} {
		n.Address = string(n.Addr)
		d := &description{Process: uint64(i + 1), DiscoveredNode: n}
		d.Addresses.Advertised = n.Addr
		s.record(n.Address, answer{description: d})
	}
	if got := s.result().missing; !slices.Equal(got, []core.NodeID{3, 4, 5}) {
		t.Errorf("got %v, want [3 4 5]", got)
	}
}
