package main

import (
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// truth keeps track of the present faults for the checkers of package rules. Each change is made
// before the fault is injected or healed. It is safe for concurrent use.
type truth struct {
	mu   sync.Mutex
	now  rules.Truth
	tell func(rules.Truth) // called with each change; may be nil
}

// change changes the truth.
func (t *truth) change(f func(*rules.Truth)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f(&t.now)
	if t.tell != nil {
		t.tell(t.now)
	}
}

// setState records the state of the gateway or of a node, which may be new or removed.
func (t *truth) setState(n *testcluster.Node, s rules.State) {
	t.change(func(now *rules.Truth) {
		node := rules.Node{ID: n.ID, API: n.API, State: s}
		i := slices.IndexFunc(now.Nodes, func(other rules.Node) bool { return other.ID == n.ID })
		switch {
		case n.ID == 0:
			now.Gateway = node
		case n.IsRemoved() && i >= 0:
			now.Nodes = slices.Delete(now.Nodes, i, i+1)
		case i >= 0:
			now.Nodes[i] = node
		case !n.IsRemoved():
			now.Nodes = append(now.Nodes, node)
		}
	})
}

// setCuts records the links that are cut.
func (t *truth) setCuts(links []link) {
	t.change(func(now *rules.Truth) {
		now.Cuts = nil
		for _, l := range links {
			now.Cuts = append(now.Cuts, rules.Cut{From: l.from, To: l.to})
		}
	})
}

// vaguely runs f, and records that meanwhile the faults do not determine what works.
func (t *truth) vaguely(f func()) {
	t.change(func(now *rules.Truth) { now.IsVague = true })
	f()
	t.change(func(now *rules.Truth) { now.IsVague = false })
}
