package cluster

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestPeersAreExpectedWhereTheLogHasThem: a copy of a node is found out by asking there, even by a
// node that has never sent it anything.
func TestPeersAreExpectedWhereTheLogHasThem(t *testing.T) {
	s := New(Config{Peers: []Peer{{ID: 2, Addr: "flag:2"}, {ID: 3, Addr: "flag:3"}}})
	expect := func(want ...core.Addr) {
		t.Helper()
		for i, want := range want {
			if got := s.Addr(core.NodeID(i + 2)); got != want {
				t.Errorf("node %d: got %q, want %q", i+2, got, want)
			}
		}
	}
	expect("flag:2", "flag:3", "")
	s.SetMembers([]core.MemberStatus{{ID: 2, Addr: "log:2"}, {ID: 4, Addr: "log:4"}})
	expect("log:2", "flag:3", "log:4")
}

func TestClientAddressOfTheConfigurationWinsOverTheLog(t *testing.T) {
	s := New(Config{Node: 1, APIListen: "0.0.0.0:8101", Peers: []Peer{
		{2, "b:9002", "b:8102"}, {3, "c:9003", "named:1"}, {5, "e:9005", "e:8105"},
	}})
	s.SetMembers([]core.MemberStatus{
		{ID: 2, API: "log:2"}, {ID: 3, API: "log:3"}, {ID: 4, API: "log:4"}, {ID: 5},
	})
	for i, want := range []string{"", "log:2", "named:1", "log:4", "e:8105", ""} {
		if got := s.APIAddr(core.NodeID(i + 1)); got != want {
			t.Errorf("node %d: got %q, want %q", i+1, got, want)
		}
	}
}
