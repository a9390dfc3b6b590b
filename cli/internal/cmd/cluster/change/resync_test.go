package change

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

func TestResyncAsksThatNode(t *testing.T) {
	for _, c := range []struct {
		words []string
		want  connecttest.Outcome
	}{
		{[]string{"3"}, connecttest.Outcome{Out: "OK node=3 index=1\n"}},
		{[]string{"3", "--output", "json"},
			connecttest.Outcome{Out: `{"node":"node3","index":1}` + "\n"}},
		{[]string{"3", "--endpoints", "7=h:1"}, connecttest.Outcome{Code: exit.Usage,
			Err: "prog: no endpoint for node 3; add 3=host:port to --endpoints\n" +
				"Try: prog resync --help\n"}},
		{[]string{"x"}, connecttest.Outcome{Code: exit.Usage,
			Err: "prog: resync: \"x\" is not the id of a node\nTry: prog resync --help\n"}},
		{nil, connecttest.Outcome{Code: exit.Usage,
			Err: "prog: resync: wrong number of arguments: got 0, want NODE\nTry: prog resync --help\n"}},
	} {
		cluster := &connecttest.Cluster{Node: 3}
		got := cluster.Run(t, NewResync, "", append([]string{"resync"}, c.words...)...)
		if got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.words, got, c.want)
		}
		asked := len(cluster.Calls) == 1 && cluster.Calls[0] == "resync at 127.0.0.1:8103"
		if asked != (c.want.Code == exit.OK) {
			t.Errorf("%v: got calls %q", c.words, cluster.Calls)
		}
	}
}

func TestErrorsAreBodies(t *testing.T) {
	for _, c := range []struct {
		err  error
		want connecttest.Outcome
	}{
		{&core.Failure{Code: "leader", Message: "it leads"}, connecttest.Outcome{Code: exit.Failed,
			Out: `{"error":"leader","message":"it leads"}` + "\n"}},
	} {
		cluster := &connecttest.Cluster{Node: 4, Answer: func(string) (any, error) { return nil, c.err }}
		if got := cluster.Run(t, NewResync, "", "resync", "3"); got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.err, got, c.want)
		}
	}
}

func TestPlanOfAResyncDoesNothing(t *testing.T) {
	members := []core.MemberStatus{{ID: 1, Role: "voter"}, {ID: 2, Role: "voter"},
		{ID: 3, Role: "voter"}}
	node := func(id core.NodeID, role string, applied core.Index) core.NodeStatus {
		return core.NodeStatus{Node: id, Groups: []core.GroupStatus{{Group: 1, Role: role, Term: 2,
			CommitIndex: 30, AppliedIndex: applied, SnapshotIndex: 20, Members: members}}}
	}
	for id, want := range map[string]string{
		"2": "discard  the state of node 2 at index 9; its log and its vote are kept\n" +
			"fetch    a snapshot of node 1 at index 20 or newer\n" +
			"apply    10 entries after it, and those that are added meanwhile\n" +
			"serve    1 other nodes answer queries meanwhile\n",
		"1": "refused: node 1 is the leader",
		"3": "refused: node 3 does not answer",
	} {
		cluster := &connecttest.Cluster{Nodes: map[string]core.NodeStatus{
			"h:1": node(1, "leader", 30), "h:2": node(2, "follower", 9),
		}}
		got := cluster.Run(t, NewResync, "", "resync", id, "--plan", "--endpoints", "1=h:1,2=h:2,3=h:3")
		if got.Code != exit.OK || !strings.Contains(got.Out, want) || len(cluster.Calls) > 0 {
			t.Errorf("%s: got %+v, calls %q, want %s", id, got, cluster.Calls, want)
		}
	}
}
