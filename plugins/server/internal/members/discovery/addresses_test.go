package discovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// addressesOf returns the advertised address, and then all, from a text.
func addressesOf(text string) (a Addresses) {
	for i, word := range strings.Fields(text) {
		if i == 0 {
			a.Advertised = core.Addr(word)
		} else {
			a.All = append(a.All, core.Addr(word))
		}
	}
	return a
}

// A node on the host s before, during and after a swap.
const (
	before = "s:1 tcp://s:1"
	during = "s:1 tcp://s:1 grpc://s:2"
	after  = "grpc://s:2 grpc://s:2"
)

func TestAddressKeepsItsTransport(t *testing.T) {
	for _, c := range []struct{ name, recorded, node, sender, want string }{
		{"stays", "a:1", "a:1 tcp://a:1", before, "a:1"},
		{"moves", "a:1", "b:3 tcp://b:3", before, "b:3"},
		{"stays bare", "a:2", "grpc://b:2 grpc://b:2", after, "b:2"},
		{"stays named", "grpc://a:2", "b:2 grpc://b:2", after, "grpc://b:2"},
		{"step 1", "a:1", "a:1 tcp://a:1 grpc://a:2", before, "a:1"},
		{"step 2", "grpc://a:2", "a:1 tcp://a:1 grpc://a:2", during, "grpc://a:2"},
		{"step 3", "grpc://a:2", "grpc://a:2 grpc://a:2", during, "grpc://a:2"},
		{"step 3, bare", "grpc://a:2", "a:2 grpc://a:2", during, "grpc://a:2"},
		{"moves in step 1", "a:1", "b:1 tcp://b:1 grpc://b:2", during, "b:1"},
		{"moves in step 2", "grpc://a:2", "b:1 tcp://b:1 grpc://b:2", during, "grpc://b:2"},
		{"skips step 2", "a:1", "grpc://a:2 grpc://a:2", during, "grpc://a:2"},
		{"skips step 2, as sender", "a:1", "a:1 tcp://a:1 grpc://a:2", after, "grpc://a:2"},
		{"skips step 1", "a:1", "grpc://a:2 grpc://a:2", before, "a:1"},
		{"goes back alone", "grpc://a:2", "a:1 tcp://a:1", during, "grpc://a:2"},
		{"all go back", "grpc://a:2", "a:1 tcp://a:1", before, "a:1"},
		{"has missed the swap", "a:1", "grpc://a:2 grpc://a:2", after, "a:2"},
		{"advertises its former port", "grpc://a:2", "grpc://b:1 grpc://b:1 grpc://b:2", after,
			"grpc://b:2"},
	} {
		got := addressesOf(c.node).inPlaceOf(core.Addr(c.recorded), addressesOf(c.sender))
		if string(got) != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestJoinerGetsTheTransportOfTheCluster(t *testing.T) {
	const both = "a:1 tcp://a:1 grpc://a:2"
	for _, c := range []struct{ members, leader, joiner, want string }{
		{"s:1", during, both, "a:1"},
		{"grpc://s:2", during, both, "grpc://a:2"},
		{"grpc://s:2", after, "a:2 grpc://a:2", "grpc://a:2"},
		{"s:2", after, "grpc://a:2 grpc://a:2", "a:2"},
		{"s:1 grpc://a:2", during, both, "grpc://a:2"}, // it has lost its volume
		{"grpc://s:2 a:1", during, both, "a:1"},
		{"grpc://s:2 grpc://a:2", after, "a:2 grpc://a:2", "grpc://a:2"},
		{"grpc://s:2", after, "a:1 tcp://a:1", "it runs transport tcp, but the cluster uses grpc"},
		{"s:1", before, "a:1 tcp://a", "is not host:port"},
	} {
		s := raft.Status{ID: 1}
		for i, addr := range strings.Fields(c.members) {
			s.Membership.Members = append(s.Membership.Members,
				core.Member{ID: core.NodeID(i + 1), Addr: core.Addr(addr)})
		}
		got, err := joinAddress(addressesOf(c.joiner), addressesOf(c.leader), s)
		if string(got) != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s joins %s: got %s, %v, want %s", c.joiner, c.members, got, err, c.want)
		}
	}
}

func TestNodesWithSparesNeedNoCommonTransport(t *testing.T) {
	leader := addressesOf(before)
	leader.Dials = []string{"grpc", "http"}
	for _, c := range []struct{ recorded, node, dials, want string }{
		{"a:1", "a:1 grpc://a:1", "tcp", "a:1"},
		{"http://a:1", "a:1 grpc://a:1", "tcp", "http://a:1"},
		{"a:1", "b:1 grpc://b:1", "tcp", "b:1"},
		{"grpc://a:1", "b:1 tcp://b:1", "grpc", "b:1"},
		{"a:1", "b:1 grpc://b:1", "", "a:1"},
		{"a:1", "b:1 bus://b:1", "tcp", "a:1"},
	} {
		node := addressesOf(c.node)
		node.Dials = strings.Fields(c.dials)
		if got := node.inPlaceOf(core.Addr(c.recorded), leader); string(got) != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
		s := raft.Status{ID: 1, Membership: core.Membership{Members: []core.Member{{ID: 1, Addr: "s:1"}}}}
		isAdmitted := c.dials != "" && node.first() != "bus"
		if got, err := joinAddress(node, leader, s); (got == node.Advertised) != isAdmitted {
			t.Errorf("%+v joins: got %s, %v", c, got, err)
		}
	}
}
