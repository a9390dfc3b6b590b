package change

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

const lagging = `directory {"verb":"lagging"}`

// clusterToUpgrade has two members, and answers a change with them or with an error.
func clusterToUpgrade(level core.FeatureLevel, err error, lags string) *connecttest.Cluster {
	members := []core.MemberStatus{
		{ID: 1, Role: "voter", Disk: 0xab}, {ID: 2, Role: "learner"},
	}
	data, _ := json.Marshal(core.ChangeReport{Members: members})
	return &connecttest.Cluster{
		Answer: func(call string) (any, error) {
			if call == lagging {
				return json.RawMessage(lags), nil
			}
			return json.RawMessage(data), err
		},
		Nodes: map[string]core.NodeStatus{"h:1": {Node: 1, Groups: []core.GroupStatus{
			{Group: 1, Role: "leader", Leader: 1, Placed: true, FeatureLevel: level,
				Members: members},
		}}},
	}
}

func TestUpgrade(t *testing.T) {
	table := "NODE  ROLE     DISK\n1     voter    00000000000000ab\n2     learner  -\n"
	silent := &core.Failure{Code: "invalid", Message: "node 2 does not answer"}
	for _, c := range []struct {
		words     string
		level     core.FeatureLevel
		err       error
		code      exit.Code
		out, call string
	}{
		{"", 2, nil, exit.OK, "OK leader=1 index=1\n" +
			"the feature level is 10, and votes are counted by disk from now on\n" + table,
			`change {"steps":null,"level":10};` + lagging},
		{"--plan", 2, nil, exit.OK,
			"nothing was changed; the plan, which cannot be undone, is feature level 10:\n" + table,
			`change {"steps":null,"plan":true,"level":10}`},
		{"", 10, nil, exit.OK,
			"nothing to do: the feature level is 10, and votes are already counted by disk\n" + table,
			lagging},
		{"--output json", 10, nil, exit.OK, `{"done":true,"members":[{"id":1,"addr":"",` +
			`"role":"voter","disk":"00000000000000ab"},{"id":2,"addr":"","role":"learner"}],` +
			`"feature_level":10}` + "\n", lagging},
		{"", 2, silent, exit.Failed, `{"error":"invalid","message":"node 2 does not answer"}` + "\n",
			`change {"steps":null,"level":10}`},
	} {
		cluster := clusterToUpgrade(c.level, c.err, "[]")
		line := append([]string{"upgrade", "--endpoints", "h:1"}, strings.Fields(c.words)...)
		got := cluster.Run(t, NewUpgrade, "", line...)
		if got.Code != c.code || got.Out != c.out || strings.Join(cluster.Calls, ";") != c.call {
			t.Errorf("%q: got %+v, calls %q, want %d %s %s",
				c.words, got, cluster.Calls, c.code, c.out, c.call)
		}
	}
}

func TestUpgradeSaysWhatIsLeft(t *testing.T) {
	const left = `[{"machine":"shop","feature_level":3,"reason":"it has no leader"}]`
	const line = "machine shop is not upgraded yet: it has no leader\n"
	for _, c := range []struct {
		words string
		level core.FeatureLevel
		code  exit.Code
		want  string
	}{
		{"", 3, exit.Failed, line},
		{"", 10, exit.Failed, line},
		{"--plan", 10, exit.OK, line},
		{"--output json", 10, exit.Failed, `"left":` + left},
	} {
		words := strings.Fields("upgrade --endpoints h:1 --wait 0s " + c.words)
		got := clusterToUpgrade(c.level, nil, left).Run(t, NewUpgrade, "", words...)
		if got.Code != c.code || !strings.Contains(got.Out, c.want) ||
			strings.Contains(got.Out, "nothing to do") {
			t.Errorf("%q at level %d: got %+v, want %d and %s", c.words, c.level, got, c.code, c.want)
		}
	}
}
