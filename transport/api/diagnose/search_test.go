package diagnose

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// answered returns the answer of a node on the host with its name. offset is the difference between
// its ports.
func answered(id core.NodeID, offset int, all ...core.NodeID) Node {
	status := core.NodeStatus{Node: id, Groups: []core.GroupStatus{
		{Members: []core.MemberStatus{{ID: 99}}}, {Group: core.DefaultGroup},
	}}
	for _, m := range all {
		status.Groups[1].Members = append(status.Groups[1].Members, core.MemberStatus{
			ID: m, Addr: core.Addr(fmt.Sprintf("host%d:%d", m, 9000+m)),
		})
	}
	endpoint := fmt.Sprintf("host%d:%d", id, 9000+int(id)+offset)
	return Node{Endpoint: endpoint, ID: id, Status: &status}
}

func TestWhereMembersMayListenForClients(t *testing.T) {
	member := core.MemberStatus{ID: 3, Addr: "grpc://host3:9003"}
	told := answered(2, 7, 1, 2, 3)
	told.Status.Peers = []core.PeerStatus{{Node: 3, API: "door:1"}, {Node: 1, API: "no:2"}}
	local := answered(1, -850, 1, 3)
	local.Endpoint = "127.0.0.1:8151" // which is where it is asked, and not where others find it
	for name, c := range map[string]struct {
		nodes []Node
		want  []string
	}{
		"nobody answers": {[]Node{{Endpoint: "h:1", ID: 1}}, []string{"host3:8103"}},
		"as one is":      {[]Node{local}, []string{"host3:8103", "host3:8153"}},
		"as one is told": {[]Node{local, told}, []string{"door:1", "host3:8103", "host3:8153",
			"host3:9010"}},
	} {
		if got := clientAddresses(c.nodes, member); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// hosts maps addresses to the status of their nodes, and counts the requests.
type hosts map[string]core.NodeStatus

func (h hosts) Status(_ context.Context, endpoint string) (core.NodeStatus, error) {
	if s, ok := h[endpoint]; ok {
		return s, nil
	}
	return core.NodeStatus{}, fmt.Errorf("%w: %w", client.ErrUnavailable, io.EOF)
}

// TestMembersAreFoundByTheMembership runs on the machine of node 1, with endpoints that would be
// correct for three nodes on that machine. Node 2 is on another one, and only node 2 has the
// address of node 3.
func TestMembersAreFoundByTheMembership(t *testing.T) {
	stranger := *answered(3, 0, 3).Status
	stranger.Cluster = 7
	h := hosts{
		"127.0.0.1:8101": *answered(1, -900, 1, 2).Status,
		"host2:8102":     *answered(2, -900, 1, 2, 3).Status,
		"host3:8103":     *answered(3, -900, 1, 2, 3).Status,
		"127.0.0.1:8103": stranger,
	}
	nodes := Search(t.Context(), h, Ask(t.Context(), h, []Node{{ID: 1, Endpoint: "127.0.0.1:8101"},
		{ID: 2, Endpoint: "127.0.0.1:8102"}, {ID: 3, Endpoint: "127.0.0.1:8103"}}))
	var got []string
	for _, n := range nodes {
		got = append(got, n.Endpoint)
		if n.Err != nil {
			t.Errorf("%s: %v", n.Endpoint, n.Err)
		}
	}
	want := []string{"127.0.0.1:8101", "host2:8102", "127.0.0.1:8103", "host3:8103"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// onOneMachine returns the status of a node of three whose ports for peers begin at base.
func onOneMachine(id core.NodeID, base int, history core.HistoryID) core.NodeStatus {
	s := *answered(id, 0, 1, 2, 3).Status
	for i := range s.Groups[1].Members {
		s.Groups[1].Members[i].Addr = core.Addr(fmt.Sprint("h:", base+i+1))
	}
	if history != 0 {
		s.History = &core.History{ID: history}
	}
	return s
}

// TestNodesOfAnotherClusterWithTheSameNameAreNoMembers asks node 1, whose member 2 has no endpoint,
// while some node 2 answers at the default port.
func TestNodesOfAnotherClusterWithTheSameNameAreNoMembers(t *testing.T) {
	waiting := func(port core.Addr) core.NodeStatus {
		return core.NodeStatus{Node: 2, PeerPorts: []core.PeerPort{{Addr: port}}}
	}
	misplaced := onOneMachine(2, 9400, 0)
	misplaced.Groups[1].Members[1].Addr = "h:9999"
	for name, c := range map[string]struct {
		history  core.HistoryID // of node 1
		other    core.NodeStatus
		isMember bool
	}{
		"another cluster":                 {5, onOneMachine(2, 9000, 6), false},
		"before the first election":       {0, onOneMachine(2, 9000, 6), false},
		"before that of the other":        {5, onOneMachine(2, 9000, 0), false},
		"before those of both":            {0, onOneMachine(2, 9000, 0), false},
		"waits to join another":           {5, waiting("[::]:9002"), false},
		"waits to join":                   {5, waiting("[::]:9402"), true},
		"has moved":                       {5, onOneMachine(2, 9000, 5), true},
		"the member with another history": {5, onOneMachine(2, 9400, 6), true},
		"the member on a wrong port":      {5, misplaced, true},
	} {
		h := hosts{"h:8401": onOneMachine(1, 9400, c.history), "h:8102": c.other}
		for how, search := range map[string]func(context.Context, Client, []Node) []Node{
			"Search": Search, "Complete": Complete,
		} {
			nodes := search(t.Context(), h, Ask(t.Context(), h, []Node{{Endpoint: "h:8401"}}))
			got := slices.ContainsFunc(nodes, func(n Node) bool { return n.Endpoint == "h:8102" })
			if got != c.isMember {
				t.Errorf("%s, %s: got %v, want %v", name, how, got, c.isMember)
			}
		}
	}
}

// nobody is a Client at which no endpoint answers.
type nobody struct{}

func (nobody) Status(context.Context, string) (core.NodeStatus, error) {
	return core.NodeStatus{}, context.DeadlineExceeded
}

func TestDeadMemberAtAnEndpointWithoutIDIsListedOnce(t *testing.T) {
	w := healthyNodes()
	silent(w, 3)
	w[2].ID, groupOf(&w[0]).Members[2].API = 0, w[2].Endpoint
	o := NewView(Search(t.Context(), nobody{}, w)).checkedOverview()
	if len(o.Nodes) != 3 || o.Nodes[2].Endpoint != w[2].Endpoint {
		t.Errorf("got %+v, want node 3 at %s as the last of three", o.Nodes, w[2].Endpoint)
	}
}
