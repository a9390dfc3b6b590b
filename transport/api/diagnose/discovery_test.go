package diagnose

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// discovered returns what discovery knows of the node on a host.
func discovered(host int, id core.NodeID, state string) core.DiscoveredNode {
	return core.DiscoveredNode{
		Address: fmt.Sprint("d:", host), Addr: core.Addr(fmt.Sprint("h:", host)), State: state, Node: id,
		API: fmt.Sprint("e:", host), Dir: fmt.Sprint("/data/node", id), Cluster: "c",
	}
}

// discovering gives all nodes discovery in a state.
func discovering(w []Node, state string) []Node {
	for i, n := range w {
		n.Status.Discovery = &core.DiscoveryStatus{DiscoveredNode: discovered(i+1, n.ID, state)}
	}
	return w
}

// waitingAt returns the answer of an empty node on a host.
func waitingAt(host int, cause string, seen ...core.DiscoveredNode) Node {
	d := &core.DiscoveryStatus{
		Names: []string{"db:9000"}, DiscoveredNode: discovered(host, 0, core.DiscoveryWaiting),
		Cause: cause, Reason: "because of " + cause, Seen: seen,
	}
	d.Dir = "/data"
	return Node{Endpoint: d.API, Status: &core.NodeStatus{Cluster: 9, Unreached: "waits",
		Discovery: d}}
}

var noFlags = []string{"--id", "--peers", "--join", "cluster add", "tidelock node init", "gateway"}

func TestWaitingNodes(t *testing.T) {
	const none, member = core.WaitsForCluster, core.DiscoveryMember
	stale := core.DiscoveredNode{Address: "d:9", Error: "no route"}
	for name, s := range map[string]scenario{
		"all": {
			func([]Node) []Node {
				again := waitingAt(1, none)
				again.Endpoint = "alias:1"
				return []Node{waitingAt(1, none), waitingAt(2, none), waitingAt(3, none), again}
			}, "error waiting",
			[]string{"3 nodes wait", "mount", "tidelock node init", "row 0 waiting [waiting]", "row 0",
				"row 0"},
			[]string{"more host", "gateway"},
		},
		"too few, and an address fails": {
			func([]Node) []Node { return []Node{waitingAt(1, none, stale)} }, "error waiting",
			[]string{"d:9: no route", "mount", "2 more hosts", "tidelock node init"}, nil,
		},
		"another sees data": {
			func([]Node) []Node {
				return []Node{waitingAt(1, none), waitingAt(2, core.WaitsForLeader, discovered(3, 3, member))}
			}, "error waiting", []string{"node 3 (member)", "--endpoints e:3", "mount"}, noFlags,
		},
		"two histories": {
			func([]Node) []Node {
				return []Node{waitingAt(1, core.WaitsForHistory, discovered(2, 1, member), discovered(3, 1,
					member))}
			}, "error waiting", []string{"several histories", "--endpoints e:2,e:3"}, noFlags,
		},
		"data has appeared": {
			func([]Node) []Node { return []Node{waitingAt(1, core.WaitsForData), waitingAt(2, none)} },
			"error waiting", []string{"e:1: because of new_data", "finish the copy", "mount"},
			append(noFlags, "e:1 has no log", "restore"),
		},
		"data has appeared on the majority": {
			func(w []Node) []Node {
				silent(discovering(w, member), 1)
				silent(w, 2)
				w[0], w[1] = waitingAt(1, core.WaitsForData), waitingAt(2, core.WaitsForData)
				leaderless(w)
				return w
			}, "error waiting, error no_quorum", nil, []string{"has no data", "tidelock recover"},
		},
		"beside a leader": {
			func(w []Node) []Node { return append(discovering(w, member), waitingAt(4, core.WaitsForID)) },
			"warning waiting", []string{"tolerates 1 failure", "because of no_id"}, noFlags,
		},
		"in the place of a voter": {
			func(w []Node) []Node {
				silent(discovering(w, member), 3)
				w[2] = waitingAt(3, core.WaitsForID)
				return w
			}, "error waiting", []string{"row 3 waiting [waiting]"}, append(noFlags, "row 0"),
		},
		"the majority is empty": {
			func(w []Node) []Node {
				silent(discovering(w, member), 1)
				silent(w, 2)
				w[0], w[1] = waitingAt(1, core.WaitsForLeader), waitingAt(2, core.WaitsForLeader)
				leaderless(w)
				return w
			}, "error waiting, error no_quorum",
			[]string{"mount", "join by themselves", "mount", "recover /data/node3 --plan"},
			append(noFlags, "--all"),
		},
	} {
		t.Run(name, s.check)
	}
}

func TestFormingCluster(t *testing.T) {
	// two returns a founder with one learner.
	two := func(w []Node) []Node {
		w = discovering(w[:2], core.DiscoveryForming)
		for i := range w {
			g := groupOf(&w[i])
			g.Members, g.Unready, g.UnreadyCause = g.Members[:2], "forming", core.UnreadyForming
			g.Members[1].Role = "learner"
		}
		return w
	}
	lost := func(w []Node) []Node {
		w = two(w)
		silent(w, 1)
		leaderless(w)
		return w
	}
	for name, s := range map[string]scenario{
		"too few": {two, "error forming", []string{"nothing is served", "1 more host"}, noFlags},
		"the founder is lost": {lost, "error forming",
			[]string{"no write was acknowledged", "start node 1", "out of the data path"},
			append(noFlags, "recover")},
		"another node may have served": {
			func(w []Node) []Node {
				w = lost(w)
				w[1].discovery().Seen = []core.DiscoveredNode{discovered(3, 3, core.DiscoveryMember)}
				return w
			}, "error no_quorum, error down", nil, []string{"move /data/node2"},
		},
	} {
		t.Run(name, s.check)
	}
}

func TestMembersWithDiscovery(t *testing.T) {
	with := func(change func(w []Node)) func([]Node) []Node {
		return func(w []Node) []Node {
			change(discovering(w, core.DiscoveryMember))
			return w
		}
	}
	spare := func(w []Node) { groupOf(&w[0]).Members[1].Role = "learner" }
	for name, s := range map[string]scenario{
		"a stale address": {with(func(w []Node) {
			w[0].discovery().Seen = []core.DiscoveredNode{{Address: "d:9", Error: "no route"}}
		}), "", nil, []string{"d:9"}},
		"a node that cannot be asked": {with(func(w []Node) {
			w[0].discovery().Seen = []core.DiscoveredNode{discovered(4, 0, core.DiscoveryWaiting)}
		}), "warning waiting", []string{"advertises h:4", "--advertise"}, noFlags},
		"another authority": {with(func(w []Node) {
			w[0].discovery().Seen = []core.DiscoveredNode{{Address: "d:9", Error: "no", TLSFailed: true}}
		}), "warning waiting", []string{"d:9", "shared certificate"}, noFlags},
		"a closed client port": {with(func(w []Node) {
			groupOf(&w[0]).Members[2].API = w[2].Endpoint
			w[2] = Node{Endpoint: w[2].Endpoint, Err: errors.New("closed"), Error: "closed"}
		}), "warning api_unreachable", []string{"closed"}, nil},
		"a spare": {with(spare), "", nil, nil},
		"a former directory": {with(func(w []Node) { w[1].discovery().Former = []string{"/data/node7"} }),
			"", []string{"may be deleted", "rm -r -- /data/node7"}, nil},
		"a dead voter": {with(func(w []Node) { silent(w, 3) }), "error down",
			[]string{"no spare", "a new host"}, append(noFlags, "cluster remove")},
		"a dead voter, and a spare that cannot be asked": {with(func(w []Node) {
			spare(w)
			silent(w, 3)
			w[1] = Node{Endpoint: w[1].Endpoint, Err: errors.New("closed"), Error: "closed"}
		}), "error no_quorum, error down", nil, []string{"no spare"}},
		"a dead learner": {with(func(w []Node) { spare(w); silent(w, 2) }), "error down",
			[]string{"cluster remove 2"}, noFlags},
		"it is not replaced": {with(func(w []Node) {
			silent(w,
				3)
			w[0].discovery().Unreplaced = "zones"
		}),
			"error down, warning unreplaced", []string{"zones"}, noFlags},
		"a new node is silent": {with(func(w []Node) {
			silent(w, 3)
			groupOf(&w[0]).Members[2].Role = "joining"
		}), "warning not_promoted", nil, noFlags},
		"a new address": {with(func(w []Node) {
			w[1].discovery().Moved = map[core.NodeID]core.Addr{3: "n:3"}
		}),
			"warning moved", []string{"cluster address 3 n:3"}, nil},
		"a removed node": {with(func(w []Node) {
			groupOf(&w[0]).Members = groupOf(&w[0]).Members[:2]
			groupOf(&w[2]).Role, w[2].discovery().State = "removed", core.DiscoveryRemoved
		}), "warning removed", []string{"under a new id"}, noFlags},
	} {
		t.Run(name, s.check)
	}
}

func TestNodesThatDiscoveryHasSeenAreAsked(t *testing.T) {
	other := discovered(4, 1, core.DiscoveryMember)
	other.Cluster = "other"
	first := waitingAt(1, core.WaitsForCluster, discovered(2, 0, core.DiscoveryWaiting),
		discovered(3, 0, core.DiscoveryWaiting), other)
	c := hosts{"e:2": *waitingAt(2, core.WaitsForCluster).Status, "e:4": {Node: 1}}
	for name, nodes := range map[string][]Node{
		"AskSeen": AskSeen(t.Context(), c, []Node{first}), "Complete": Complete(t.Context(), c,
			[]Node{first}),
	} {
		if len(nodes) != 2 || len(NewView(nodes).waiting) != 2 {
			t.Errorf("%s: got %+v, want the hosts 1 and 2", name, nodes)
		}
	}
}
