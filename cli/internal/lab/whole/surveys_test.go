package whole

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestSurveyHasCallsOnlyOnRequest(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(t *testing.T, h hosting) {
		c := h.connect("")
		defer c.Close()
		var last *directory.Group
		for _, name := range []string{"a", "b"} {
			last = must(c.CreateMachine(h.limit(), client.NewMachine{Name: name, Script: []byte(adder)}))
			h.add(1, name, 1)
			h.wantSum(name, 1)
		}
		for _, node := range must(c.Survey(h.limit())).Nodes {
			if r := node.Replicas; len(r) != 2 || r[0].Calls != nil || r[1].Calls != nil {
				t.Errorf("got %+v, want two replicas without calls", node)
			}
		}
		census := must(c.SurveyCalls(h.limit(), []core.GroupID{last.ID}))
		if len(census.Nodes) != 3 || len(census.Directory.Groups) > 0 {
			t.Errorf("got %+v, want three nodes and no directory", census)
		}
		for _, node := range census.Nodes {
			if r := node.Replicas; len(r) != 1 || r[0].Calls == nil || len(r[0].Calls.Functions) == 0 {
				t.Errorf("got %+v, want the calls of b", node)
			}
		}
		if _, err := c.SurveyCalls(h.limit(), make([]core.GroupID, directory.MaxCallsOf+1)); err == nil {
			t.Error("a survey of too many groups has succeeded")
		}
	})
}

func TestLargestSurveyWithCallsFitsIntoAReply(t *testing.T) {
	const functions, routeBytes, restBytes = 32, 256, 16 << 10 // of a replica
	most := core.CallCount{Calls: math.MaxUint64, Crashes: math.MaxUint64}
	calls := core.ScriptCalls{Functions: slices.Repeat([]core.FunctionCalls{{
		Name: strings.Repeat("<", routeBytes), Kind: "logged_query", Now: most, Earlier: most, Periods: 6,
	}}, functions)}
	size := (len(directory.Encode(calls)) + restBytes) * directory.MaxReplicas * directory.MaxCallsOf
	if size > api.MaxLargeReplyBytes {
		t.Errorf("got %d bytes, want at most %d", size, api.MaxLargeReplyBytes)
	}
}
