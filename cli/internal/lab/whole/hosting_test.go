package whole

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// adder is the script of the machines in these tests.
const adder = `local sum = state.value("sum", 0)
return { name = "adder", version = 1,
  commands = { add = function(n) sum:set(sum:get() + n) return sum:get() end },
  queries = { sum = function() return sum:get() end } }`

// hosting is a cluster with further machines.
type hosting struct{ *Cluster }

func withHosting(t *testing.T, o Options, test func(*testing.T, hosting)) {
	o.Seed, o.Latency = 1, time.Millisecond
	if os.Getenv("HOSTLOG") != "" {
		o.Log = slog.NewTextHandler(os.Stderr, nil)
	}
	Run(t, o, func(t *testing.T, c *Cluster) { test(t, hosting{c}) })
}

// add adds one through a node, and wants a sum.
func (h hosting) add(id core.NodeID, machine string, want int) {
	h.t.Helper()
	if got, err := h.CallOn(id, machine, "add", 1); err != nil || got != int64(want) {
		h.t.Fatalf("add on %s through node %d: got %v, %v, want %d", machine, id, got, err, want)
	}
}

// wantSum queries a machine through all nodes that run.
func (h hosting) wantSum(machine string, want int) {
	h.t.Helper()
	for _, id := range h.Running() {
		if got, err := h.QueryOn(id, machine, "sum"); err != nil || got != int64(want) {
			h.t.Fatalf("sum of %s through node %d: got %v, %v, want %d", machine, id, got, err, want)
		}
	}
}

// outside returns the nodes that run and have no replica of a group.
func (h hosting) outside(g *directory.Group) []core.NodeID {
	holds := func(id core.NodeID) bool { return slices.Contains(g.Replicas, id) }
	return slices.DeleteFunc(h.Running(), holds)
}

func TestEveryNodeServesEveryMachine(t *testing.T) {
	withHosting(t, Options{Nodes: 4}, func(t *testing.T, h hosting) {
		a, b := h.CreateMachine("a", adder, 0), h.CreateMachine("b", adder, 1)
		for i, id := range h.Running() {
			h.add(id, "a", i+1)
		}
		h.add(h.outside(b)[0], "b", 1)
		h.wantSum("a", 4)
		h.wantSum("b", 1)
		for _, id := range h.Running() {
			s := must(h.Host(id).OnMachine(t.Context(), "a")).Status()
			g, _ := s.Group(core.DefaultGroup)
			if len(s.Groups) != 1 || g.Name != "a" || *s.History != a.History || s.Node != id ||
				g.Leader != a.Leader || (g.Role == "relay") == slices.Contains(a.Replicas, id) {
				t.Errorf("node %d: got %s", id, directory.Encode(s))
			}
			if own := h.Host(id).Status(); len(own.Groups) != 1 || own.Groups[0].Name != "" {
				t.Errorf("node %d itself: got %+v", id, own.Groups)
			}
		}
		h.check(h.Ask(1, directory.Request{Verb: directory.Drop, Name: "a"}, nil))
		if d := h.Settle(); len(d.Groups) != 1 {
			t.Errorf("got %s", directory.Encode(d))
		}
		for _, name := range []string{"a", "c", "No name"} {
			if _, err := h.CallOn(2, name, "add", 1); !errors.Is(err, core.ErrNoMachine) {
				t.Errorf("%s: got %v", name, fmt.Sprint(err))
			}
		}
	})
}
