package change

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

func TestAdmit(t *testing.T) {
	const said = `admit {"node":3,"disk":"000000000000001f"} at `
	refusal := &core.Failure{Code: "invalid", Message: "node 1 leads"}
	for _, c := range []struct {
		words   string
		refuses string // endpoints that refuse
		code    exit.Code
		out     string
		calls   []string
	}{
		{"3", "", exit.OK, "OK leader=1 index=3\nnode 3 is recorded with disk 000000000000001f\n",
			[]string{said + "h:1", said + "h:3", "probe"}},
		{"3 --output json", "h:3", exit.OK,
			`{"leader":"node1","index":3,"disk":"000000000000001f"}` + "\n",
			[]string{said + "h:1", said + "h:3", "probe"}},
		{"3", "h:1 h:3", exit.Failed, `{"error":"invalid","message":"node 1 leads"}` + "\n",
			[]string{said + "h:1", said + "h:3"}},
		{"1", "", exit.Failed, `{"error":"invalid","message":"node 1 has no disk id"}` + "\n", nil},
		{"x", "", exit.Usage, "", nil},
	} {
		cluster := &connecttest.Cluster{
			Nodes: map[string]core.NodeStatus{"h:1": {Node: 1}, "h:3": {Node: 3, DiskID: 31}},
			Answer: func(call string) (any, error) {
				if _, at, ok := strings.Cut(call, " at "); ok && strings.Contains(c.refuses, at) {
					return nil, refusal
				}
				return nil, nil
			},
		}
		line := append([]string{"admit", "--endpoints", "h:1,h:3"}, strings.Fields(c.words)...)
		got := cluster.Run(t, NewAdmit, "", line...)
		if got.Code != c.code || got.Out != c.out ||
			strings.Join(cluster.Calls, "\n") != strings.Join(c.calls, "\n") {
			t.Errorf("%s: got %+v, calls %q, want %d %s, %q",
				c.words, got, cluster.Calls, c.code, c.out, c.calls)
		}
	}
}
