package recover

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/http"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// mute is an inbox that drops all messages.
type mute struct{}

func (mute) Deliver(m []core.Message) int { return len(m) }
func (mute) Unreachable(core.Addr)        {}

// listener accepts and closes connections. After Close, its address refuses connections.
func listener(t *testing.T, closed bool) core.Addr {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	if closed {
		_ = l.Close()
	}
	go func() { // ended by Close
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	return core.Addr(l.Addr().String())
}

// peer listens for the peers of a node.
func peer(
	t *testing.T, open func(link.Config, core.Inbox) (*link.Transport, error), id core.NodeID,
	cluster string,
) core.Addr {
	t.Helper()
	node, err := open(link.Config{
		Node: id, Cluster: core.ClusterIDOf(cluster), Listen: "127.0.0.1:0",
	}, mute{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	return node.Addr()
}

// TestLostNodesAreLookedForWhereTheLogHasThem recovers node 1 without node 2, which has several
// addresses in turn.
func TestLostNodesAreLookedForWhereTheLogHasThem(t *testing.T) {
	answers := func(leader core.NodeID) map[string]core.NodeStatus {
		return map[string]core.NodeStatus{"127.0.0.1:8102": {Node: 2, Cluster: core.ClusterIDOf("c"),
			Groups: []core.GroupStatus{{Group: 1, Leader: leader}}}}
	}
	of := func(h core.History, at core.Addr) map[string]core.NodeStatus {
		s := answers(0)["127.0.0.1:8102"]
		s.History, s.Groups[0].Members = &h, []core.MemberStatus{{ID: 2, Addr: at}}
		return map[string]core.NodeStatus{"127.0.0.1:8102": s}
	}
	away, open := listener(t, true), listener(t, false)
	for name, c := range map[string]struct {
		at        core.Addr
		clients   map[string]core.NodeStatus
		confirm   string
		destroyed []core.NodeID
		want      string // in the error; empty: none
	}{
		"follows a leader":       {away, answers(3), "", []core.NodeID{2}, "leader, node 3"},
		"runs":                   {away, answers(0), "", []core.NodeID{2}, "answers at 127.0.0.1:8102"},
		"a namesake runs":        {away, of(core.History{ID: 6}, "h:1"), "", nil, ""},
		"has moved":              {away, of(core.History{ID: 5}, "h:1"), "", nil, "answers at"},
		"was recovered":          {away, of(core.History{ID: 6, After: 5}, "h:1"), "", nil, "answers at"},
		"has begun anew":         {away, of(core.History{ID: 6}, away), "", nil, "answers at"},
		"hears its peers":        {peer(t, tcp.Open, 2, "c"), nil, "", []core.NodeID{2}, "answers its"},
		"hears them by http":     {peer(t, http.Open, 2, "c"), nil, "", nil, "answers its peers"},
		"another cluster's":      {peer(t, tcp.Open, 2, "d"), nil, "", nil, ""},
		"another node's":         {peer(t, http.Open, 3, "c"), nil, "", nil, ""},
		"taken":                  {open, nil, "", nil, "use --destroyed 2"},
		"taken and destroyed":    {open, nil, "x", []core.NodeID{2}, ""},
		"away, planned":          {away, nil, "", nil, ""},
		"away":                   {away, nil, "x", nil, "never run again, use --destroyed 2"},
		"away, another is said":  {away, nil, "x", []core.NodeID{3}, "use --destroyed 2"},
		"away and destroyed":     {away, nil, "x", []core.NodeID{2}, ""},
		"away, with a transport": {"tcp://" + away, nil, "x", []core.NodeID{2}, ""},
	} {
		o := optionsWith(c.clients)
		o.Confirm, o.Destroyed = c.confirm, c.destroyed
		plan := planFor(c.at)
		plan.Lost = []core.NodeID{2}
		signs, err := o.search(t.Context(), plan)
		if c.want != "" {
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %v, want %q", name, err, c.want)
			}
		} else if err != nil || len(signs) != 1 || signs[0].Seen == "" {
			t.Errorf("%s: got %+v, %v", name, signs, err)
		}
	}
}

// optionsWith returns the options of a client that reaches some nodes.
func optionsWith(nodes map[string]core.NodeStatus) Options {
	cluster := &connecttest.Cluster{Nodes: nodes}
	dial := func(client.Config) (connect.Client, error) { return cluster, nil }
	return Options{Options: connect.Options{Env: connect.Env{Connect: dial}, Timeout: time.Second}}
}

// planFor returns a plan for the cluster c with the history 5, whose node 2 has an address.
func planFor(at core.Addr) *datadir.Recovery {
	return &datadir.Recovery{
		Origin: core.ClusterIDOf("c"), Former: core.History{ID: 5},
		Members: []core.Member{{ID: 2, Addr: at}},
	}
}

func TestSurvivorElsewhereMayRunOnlyAfterTheSamePlan(t *testing.T) {
	const next = 6
	for h, isAllowed := range map[core.History]bool{
		{ID: 5}: false, {ID: next, After: 5}: true, {ID: 7, After: 5}: false,
	} {
		o := optionsWith(map[string]core.NodeStatus{"127.0.0.1:8102": {
			Node: 2, Cluster: core.ClusterIDOf("c"), History: &h,
			Groups: []core.GroupStatus{{Group: 1, Leader: 2}},
		}})
		plan := planFor(listener(t, true))
		o.Confirm, plan.Next, plan.Nodes = "x", next, []datadir.RecoveredNode{{Node: 2}}
		if _, err := o.search(t.Context(), plan); (err == nil) != isAllowed {
			t.Errorf("with the history %+v: got %v", h, err)
		}
	}
}

func TestResumedRecoveryNeedsNoDestroyedButNoLostNodeMayRun(t *testing.T) {
	for at, isAllowed := range map[core.Addr]bool{
		listener(t, true): true, peer(t, tcp.Open, 2, "c"): false,
	} {
		o, plan := optionsWith(nil), planFor(at)
		o.Confirm, plan.IsResumed, plan.Lost = "x", true, []core.NodeID{2}
		if _, err := o.search(t.Context(), plan); (err == nil) != isAllowed {
			t.Errorf("allowed %t: got %v", isAllowed, err)
		}
	}
}
