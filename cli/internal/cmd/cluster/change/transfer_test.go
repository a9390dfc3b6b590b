package change

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

func TestTransfer(t *testing.T) {
	done := func(string) (any, error) { return json.RawMessage(`{"to":2}`), nil }
	late := func(string) (any, error) {
		return nil, &core.Failure{Code: "no_takeover", Message: "node 1 leads"}
	}
	for _, c := range []struct {
		words  []string
		answer func(string) (any, error)
		call   string
		want   connecttest.Outcome
	}{
		{[]string{"2"}, done, `transfer {"to":2}`, connecttest.Outcome{Out: "OK leader=2 index=1\n"}},
		{nil, done, `transfer {"to":0}`, connecttest.Outcome{Out: "OK leader=2 index=1\n"}},
		{[]string{"2", "--output", "json"}, done, `transfer {"to":2}`,
			connecttest.Outcome{Out: `{"leader":"node2","index":1}` + "\n"}},
		{[]string{"3"}, late, `transfer {"to":3}`, connecttest.Outcome{
			Code: exit.Failed, Out: `{"error":"no_takeover","message":"node 1 leads"}` + "\n"}},
		{[]string{"x"}, done, "", connecttest.Outcome{Code: exit.Usage,
			Err: "prog: transfer: \"x\" is not the id of a node\nTry: prog transfer --help\n"}},
	} {
		cluster := &connecttest.Cluster{Answer: c.answer}
		got := cluster.Run(t, NewTransfer, "", append([]string{"transfer"}, c.words...)...)
		if got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.words, got, c.want)
		}
		if c.call != "" && (len(cluster.Calls) != 1 || cluster.Calls[0] != c.call) {
			t.Errorf("%v: got calls %q, want %s", c.words, cluster.Calls, c.call)
		}
	}
}

func TestPlanOfATransferDoesNothing(t *testing.T) {
	for words, want := range map[string]string{
		"":    "leader  1, then 2\nwait    until node 2 has 3 more entries;",
		"2":   "leader  1, then 2\n",
		"1":   "refused: node 1 is already the leader\n",
		"3":   "refused: node 3 does not answer\n",
		"4":   "refused: node 4 is not a voter, but learner\n",
		"5":   "refused: node 5 may not lead; tidelock cluster why shows the reason\n",
		"9":   "refused: node 9 is not a member\n",
		"2 j": `{"plan":true,"from":1,"to":2,"missing":3}` + "\n",
	} {
		cluster := &connecttest.Cluster{Nodes: map[string]core.NodeStatus{"h:1": {Node: 1,
			Groups: []core.GroupStatus{{Group: 1, Role: "leader", Term: 1, LastIndex: 20,
				Members: []core.MemberStatus{{ID: 1, Role: "voter"},
					{ID: 2, Role: "voter", Alive: true, Match: 17}, {ID: 3, Role: "voter", Match: 20},
					{ID: 4, Role: "learner", Alive: true, Match: 20},
					{ID: 5, Role: "voter", Alive: true, Match: 20, Barred: true}}}}}}}
		id, json := strings.CutSuffix(words, " j")
		line := append(strings.Fields("transfer "+id), "--plan", "--endpoints", "h:1")
		if json {
			line = append(line, "--output", "json")
		}
		got := cluster.Run(t, NewTransfer, "", line...)
		if got.Code != exit.OK || !strings.Contains(got.Out, want) || len(cluster.Calls) > 0 {
			t.Errorf("%q: got %+v, calls %q, want %s", words, got, cluster.Calls, want)
		}
	}
}
