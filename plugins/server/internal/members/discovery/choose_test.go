package discovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// waitingNodes returns a survey of nodes a, b, c and so on, which wait and see each other.
func waitingNodes(n int) *survey {
	s := new(survey)
	for i := range n {
		host := string(rune('a' + i))
		d := &description{Process: uint64(i + 1), DiscoveredNode: core.DiscoveredNode{
			Address: host + ":9000", Addr: core.Addr(host + ":9001"), State: core.DiscoveryWaiting,
			Cluster: "tidelock", Dir: "/data",
		}}
		d.Addresses.Advertised = d.Addr
		s.nodes = append(s.nodes, &node{description: d, via: d.Address, isReachable: true})
	}
	for _, n := range s.nodes {
		n.Seen = s.seen(n.Process)
	}
	return s
}

func (n *node) become(id core.NodeID, history core.HistoryID) {
	n.State, n.Node, n.History, n.HasData, n.Seen = core.DiscoveryMember, id, history, true, nil
}

func TestFounderIsTheLowestOfThreeEmptyNodesThatAllSeeEachOther(t *testing.T) {
	failure := core.DiscoveredNode{Address: "x:9000", Error: "refused"}
	for _, c := range []struct {
		nodes  int
		change func(*survey)
		is     error
		want   string
	}{
		{3, func(*survey) {}, nil, "a:9000"},
		{4, func(s *survey) { s.nodes[0].Learner = true }, nil, "b:9000"},
		{2, func(*survey) {}, ErrNotReady, "but got 2: a:9000 and b:9000"},
		{3, func(s *survey) { s.nodes[2].Learner = true }, ErrNotReady, "but got 2"},
		{3, func(s *survey) { s.failures = append(s.failures, failure) }, ErrNotReady,
			"x:9000 does not answer (refused)"},
		{3, func(s *survey) { s.nodes[1].Seen = append(s.nodes[1].Seen, failure) }, ErrNotReady,
			"x:9000 does not answer the node at b:9000"},
		{3, func(s *survey) { s.failures = []core.DiscoveredNode{{Error: "no", TLSFailed: true}} },
			ErrNotReady, "the same shared certificate"},
		{3, func(s *survey) { s.nodes[1].Seen = s.nodes[1].Seen[1:] }, ErrNotReady,
			"b:9000 does not find the node at a:9000"},
		{4, func(s *survey) { s.nodes = s.nodes[1:] }, ErrNotReady, "finds a node at a:9000"},
		{4, func(s *survey) { s.nodes[3].Cluster = "other" }, ErrNotReady, `of cluster "other"`},
		{4, func(s *survey) { s.nodes[3].become(1, 7) }, ErrHasData, "d:9000 has data in /data"},
		{4, func(s *survey) { s.nodes[3].HasData = true }, ErrHasData, "d:9000 has data"},
		{3, func(s *survey) {
			member := core.DiscoveredNode{Address: "x:9000", State: core.DiscoveryMember}
			s.nodes[1].Seen = append(s.nodes[1].Seen, member)
		}, ErrHasData, "x:9000 has data"},
	} {
		s := waitingNodes(c.nodes)
		c.change(s)
		founder, err := chooseFounder(s, "tidelock")
		got := fmt.Sprint(err)
		if err == nil {
			got = founder.Address
		}
		if !errors.Is(err, c.is) || !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestWaitingNodeAsksOnlyTheLeaderOfTheOneHistory(t *testing.T) {
	lead := func(s *survey) {
		s.nodes[1].become(1, 7)
		s.nodes[1].Leads, s.nodes[1].Members = true, []Peer{{1, "b:9001"}, {2, "c:9001"}}
	}
	for name, c := range map[string]struct {
		change func(*survey)
		want   string // the cause; empty: node b is asked
	}{
		"all wait":        {func(*survey) {}, core.WaitsForCluster},
		"a leader":        {lead, ""},
		"no leader":       {func(s *survey) { s.nodes[1].become(1, 7) }, core.WaitsForLeader},
		"another name":    {func(s *survey) { lead(s); s.nodes[1].Cluster = "x" }, core.WaitsForCluster},
		"two histories":   {func(s *survey) { lead(s); s.nodes[2].become(2, 8) }, core.WaitsForHistory},
		"a new founder":   {func(s *survey) { lead(s); s.nodes[2].become(1, 0) }, core.WaitsForHistory},
		"a new member":    {func(s *survey) { lead(s); s.nodes[2].become(2, 0) }, ""},
		"its own history": {func(s *survey) { lead(s); s.nodes[0].History = 8 }, core.WaitsForHistory},
		"a removed node of another history": {func(s *survey) {
			lead(s)
			s.nodes[2].become(2, 8)
			s.nodes[2].State = core.DiscoveryRemoved
		}, ""},
	} {
		s := waitingNodes(3)
		c.change(s)
		leader, cause, reason := chooseLeader(s, s.nodes[0].description)
		if cause != c.want || (leader == s.nodes[1]) != (c.want == "") {
			t.Errorf("%s: got %q (%s), want %q", name, cause, reason, c.want)
		}
	}
}

func TestAdviceMentionsVolumesBeforeInit(t *testing.T) {
	s := waitingNodes(3)
	_, _, reason := chooseLeader(s, s.nodes[0].description)
	volumes, init := strings.Index(reason, "volumes"), strings.Index(reason, "tidelock node init")
	if volumes < 0 || init < volumes {
		t.Errorf("got %s", reason)
	}
	s.nodes[0].HasData = true
	if _, _, reason := chooseLeader(s, s.nodes[0].description); strings.Contains(reason, "init") {
		t.Errorf("a node with data: got %s", reason)
	}
}

func TestAnIDThatTwoProcessesClaimIsNotFound(t *testing.T) {
	s := waitingNodes(7)
	for i, id := range []core.NodeID{1, 1, 2, 3, 3, 4, 5} {
		s.nodes[i].become(id, 7)
	}
	s.nodes[5].isReachable, s.nodes[6].History = false, 8
	if found := membersIn(s, s.nodes[0].description); len(found) != 1 || found[2] != s.nodes[2] {
		t.Errorf("got %v, want only node 2", found)
	}
}

func TestRestoreOutlastsALostDNSPacket(t *testing.T) {
	for isPending, want := range map[bool]error{true: nil, false: ErrNotReady} {
		synctest.Test(t, func(t *testing.T) {
			r, began := Restore{config: RestoreConfig{Report: func(string) {}}}, time.Now()
			err := r.retry(t.Context(), patience, func() error {
				s := waitingNodes(3)
				if time.Since(began) < 2*patience {
					failure := core.DiscoveredNode{Address: "x:9000", Error: "no", LookupPending: isPending}
					s.nodes[1].Seen = append(s.nodes[1].Seen, failure)
				}
				_, err := chooseFounder(s, "tidelock")
				return err
			})
			if !errors.Is(err, want) {
				t.Errorf("with a pending lookup %v: got %v, want %v", isPending, err, want)
			}
		})
	}
}
