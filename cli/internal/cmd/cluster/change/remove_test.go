package change

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestDeadLearnersDoNotCountAsNodesThatStay(t *testing.T) {
	five := []core.NodeID{1, 2, 3, 4, 5}
	d := &directory.Directory{
		Nodes:  []directory.Node{{ID: 6, Down: true}},
		Groups: []*directory.Group{{Name: "shop", State: directory.Ready, Replicas: five, Holders: five}},
	}
	members := []core.MemberStatus{
		{ID: 1, Alive: true}, {ID: 2, Alive: true}, {ID: 3, Alive: true},
		{ID: 6, Role: "learner"}, {ID: 7, Role: "learner"},
	}
	const reduced, refused = "goes from 5 replicas to 3", "node 6 does not answer"
	for _, c := range []struct {
		discovery *core.DiscoveryStatus
		members   int
		want      string
	}{
		{&core.DiscoveryStatus{}, 4, reduced}, {&core.DiscoveryStatus{}, 5, reduced},
		{&core.DiscoveryStatus{ReplacesNone: true}, 4, refused}, {nil, 4, refused},
	} {
		var said strings.Builder
		o := Options{Change: core.Change{Plan: true}}
		o.Err = &said
		staying := withoutDead(members[:c.members], d, c.discovery)
		if _, err := reduce(t.Context(), o, nil, d, five[3:], staying); err != nil {
			said.WriteString(err.Error())
		}
		if !strings.Contains(said.String(), c.want) {
			t.Errorf("%d members, %+v: got %q, want %q", c.members, c.discovery, &said, c.want)
		}
	}
}
