package diagnose

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// scenario is a change to healthyNodes with the report about it.
type scenario struct {
	change func(w []Node) []Node
	causes string   // of all findings, each after its severity
	has    []string // parts of the report, in order
	lacks  []string
}

func (s scenario) check(t *testing.T) {
	v := NewView(s.change(healthyNodes()))
	r := v.checkedReport()
	var causes []string
	text := r.Headline + "\n"
	for _, f := range r.Findings {
		causes = append(causes, f.Severity+" "+f.Cause)
		text += strings.Join(slices.Concat([]string{f.Text}, f.Evidence, f.Next), "\n") + "\n"
	}
	for _, n := range r.Notes {
		text += fmt.Sprintln(n.Text, n.Next)
	}
	for _, row := range v.checkedOverview().Nodes {
		text += fmt.Sprintln("row", row.Node, row.Role, row.Problems)
	}
	t.Log(text)
	if got := strings.Join(causes, ", "); got != s.causes {
		t.Errorf("got %s, want %s", got, s.causes)
	}
	rest, ok := text, false
	for _, part := range s.has {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			t.Fatalf("the report lacks %q, or has it too early", part)
		}
	}
	for _, part := range s.lacks {
		if strings.Contains(text, part) {
			t.Errorf("the report has %q", part)
		}
	}
}

// apart gives node 3 another history than the others, in which it knows no leader.
func apart(w []Node, others, third core.History) []Node {
	w[0].Status.History, w[1].Status.History, w[2].Status.History = &others, &others, &third
	groupOf(&w[0]).Members[2].Alive = false
	g := groupOf(&w[2])
	g.Role, g.Leader, g.LastIndex, g.AppliedIndex, g.Size = "candidate", 0, 900, 900, 4096
	return w
}

// seeing gives the nodes history 7, which continues 5. The discovery of the first finds a node.
func seeing(w []Node, seen core.DiscoveredNode) []Node {
	for i := range w {
		w[i].Status.History = &core.History{ID: 7, After: 5}
	}
	seen.State, seen.Node, seen.API = core.DiscoveryMember, 2, "old:1"
	w[0].Status.Discovery = &core.DiscoveryStatus{Seen: []core.DiscoveredNode{seen}}
	return w
}

func TestEitherOfTwoHistoriesCanBeKept(t *testing.T) {
	for name, s := range map[string]scenario{
		"two empty nodes and an old one": {
			func(w []Node) []Node { return apart(w, core.History{ID: 7}, core.History{ID: 5}) },
			"error other_history",
			[]string{"on nodes 1 and 2, has 3 voters and a leader", "entries up to 900; 4096 bytes",
				"1970-01-01T00:00:01Z", "that of node 3", "stop nodes 1 and 2; move", "stop node 3; move"},
			[]string{"--all"},
		},
		"a node alone": {
			func(w []Node) []Node {
				g := groupOf(&apart(w, core.History{ID: 7}, core.History{ID: 5})[2])
				g.Role, g.Leader, g.Members = "leader", 3, g.Members[2:]
				return w
			}, "error other_history",
			[]string{"that of node 3", "that of nodes 1 and 2"},
			[]string{"tidelock recover"},
		},
		"a backup that was restored as node 1 on two hosts": {
			func(w []Node) []Node {
				for i := range w[:2] {
					g := groupOf(&w[i])
					g.Role, g.Leader, g.Members = "leader", 1, g.Members[:1]
					w[i].ID, w[i].Status.Node = 1, 1
					w[i].Status.History = &core.History{ID: core.HistoryID(7 + i), After: 5}
				}
				return w[:2]
			}, "error other_history",
			[]string{"one is on node 1 at e:1, the other on node 1 at e:2", "that of node 1 at e:1",
				"stop node 1 at e:2;", "that of node 1 at e:2", "stop node 1 at e:1;"}, nil,
		},
		"a recovered cluster and an old node": {
			func(w []Node) []Node { return apart(w, core.History{ID: 7, After: 5}, core.History{ID: 5}) },
			"error other_history", []string{"entries up to 900", "stop it permanently", "that of node 3"},
			nil,
		},
		"a restored cluster and an old node": {
			func(w []Node) []Node {
				w[2].Status.Cluster, w[0].Status.ClusterName = 8, "second"
				return apart(w, core.History{ID: 7, After: 5}, core.History{ID: 5})
			}, "error wrong_cluster",
			[]string{"old hosts have returned", "stop node 3 permanently", "that of node 3"}, nil,
		},
		"two old nodes and one after two restores": {
			func(w []Node) []Node {
				return apart(w, core.History{ID: 5}, core.History{ID: 9, After: 7, Earlier: 5})
			}, "error no_quorum, error other_history",
			[]string{"old hosts have returned", "stop nodes 1 and 2 permanently"}, nil,
		},
		"the old node refuses the client": {
			func(w []Node) []Node {
				apart(w, core.History{ID: 7}, core.History{ID: 5})
				w[2].public, w[2].Status = w[2].Status, nil
				w[0].Status.Peers[1].Error = "the logs have different histories"
				return w
			}, "error denied, error other_history",
			[]string{"access control refuses", "that of node 3", "a token of", "that of nodes 1 and 2"}, nil,
		},
	} {
		t.Run(name, s.check)
	}
}

// namesakes returns nodes 1 and 2 of history 5, whose node 3 is stopped, and some nodes of history
// 7, which was restored from it on hosts 11 to 13.
func namesakes(w []Node, restored ...core.NodeID) []Node {
	silent(discovering(w, core.DiscoveryMember), 3)
	w[0].Status.History, w[1].Status.History = &core.History{ID: 5}, &core.History{ID: 5}
	for _, n := range healthyNodes() {
		d := discovered(10+int(n.ID), n.ID, core.DiscoveryMember)
		d.Dir = fmt.Sprint("/new/node", n.ID)
		n.Endpoint, n.Status.History = d.API, &core.History{ID: 7, After: 5}
		n.Status.Discovery = &core.DiscoveryStatus{DiscoveredNode: d}
		for i := range groupOf(&n).Members {
			groupOf(&n).Members[i].Addr = core.Addr(fmt.Sprint("h:", 11+i))
		}
		if slices.Contains(restored, n.ID) {
			w = append(w, n)
		}
	}
	return w
}

func TestNodeIsNotTakenForItsNamesakeInAnotherHistory(t *testing.T) {
	alone := namesakes(healthyNodes(), 1, 2, 3)[1:]
	leaderless(alone[:1])
	for name, c := range map[string]struct {
		nodes []Node
		has   []string
	}{
		"all new nodes answer": {namesakes(healthyNodes(), 1, 2, 3), []string{"node 3 at e:13; move"}},
		"only the namesake":    {namesakes(healthyNodes(), 3), []string{"stop node 3 at e:13; move"}},
		"one old node":         {alone, []string{"stop node 2 at e:2 permanently"}},
	} {
		t.Run(name, func(t *testing.T) {
			text := ""
			for _, f := range NewView(c.nodes).checkedFindings() {
				if f.Cause == "other_history" {
					text += strings.Join(f.Next, "\n") + "\n"
				}
			}
			t.Log(text)
			for _, part := range c.has {
				if !strings.Contains(text, part) {
					t.Errorf("the advice lacks %q", part)
				}
			}
			if bare := regexp.MustCompile(`stop node \d( if|;|,|\n)`).FindString(text); bare != "" {
				t.Errorf("the advice has %q", bare)
			}
		})
	}
}

func TestRelatedHistoryIsAnErrorWithoutItsAnswer(t *testing.T) {
	for name, s := range map[string]scenario{
		"an old node that only discovery reaches": {
			func(w []Node) []Node { return seeing(w, core.DiscoveredNode{History: 5}) },
			"error other_history", []string{"old hosts have returned", "stop node 2 at old:1"}, nil,
		},
		"a descendant that only discovery reaches": {
			func(w []Node) []Node { return seeing(w, core.DiscoveredNode{History: 9, After: 7}) },
			"error other_history", []string{"are old hosts", "stop nodes 1, 2"},
			[]string{"stop node 2 at old"},
		},
		"a separate cluster that only discovery reaches": {
			func(w []Node) []Node { return seeing(w, core.DiscoveredNode{History: 9}) }, "", nil, nil,
		},
	} {
		t.Run(name, s.check)
	}
}

func TestSwappedTransportIsBlamedAlone(t *testing.T) {
	run := func(w []Node, transports ...string) []Node {
		for i := range w {
			w[i].Status.Transport = transports[i]
		}
		return w
	}
	for name, s := range map[string]scenario{
		"one node": {
			func(w []Node) []Node { return run(w, "tcp", "tcp", "grpc") }, "error wrong_transport",
			[]string{"restart node 3 with --transport tcp"}, []string{"recover"},
		},
		"no leader is left": {
			func(w []Node) []Node {
				leaderless(w)
				return run(w, "tcp", "http", "grpc")
			}, "error wrong_transport, error wrong_transport, error no_leader", nil, []string{"recover"},
		},
		"a transport without ports": {
			func(w []Node) []Node {
				w[1].Status.Peers[0].HeardMS = 9000
				return run(w, "bus", "bus", "bus")
			}, "error one_way", []string{"transport bus needs"}, []string{"nc "},
		},
	} {
		t.Run(name, s.check)
	}
}

func TestMixtureOfTransportsIsAWarningOnceItLasts(t *testing.T) {
	mix := func(w []Node, uptime time.Duration) []Node {
		for i, name := range []string{"tcp", "tcp", "grpc"} {
			s := w[i].Status
			s.Transport, s.Dials, s.UptimeMS = name, []string{"grpc", "tcp"}, time.Hour.Milliseconds()
		}
		w[2].Status.UptimeMS = uptime.Milliseconds()
		if got := NewView(w).hazard(); got != "" {
			t.Errorf("/safez fails: %s", got)
		}
		return w
	}
	for name, s := range map[string]scenario{
		"during a swap": {func(w []Node) []Node { return mix(w, time.Minute) }, "", nil, nil},
		"forgotten": {
			func(w []Node) []Node { return mix(w, mixedFor) }, "warning mixed_transports",
			[]string{"choose one transport"}, nil,
		},
		"beside a node without spares": {
			func(w []Node) []Node {
				mix(w, mixedFor)[1].Status.Dials = nil
				return w
			}, "error wrong_transport", []string{"restart node 3 with --transport tcp"}, nil,
		},
	} {
		t.Run(name, s.check)
	}
}

func leaderless(w []Node) {
	for i := range w {
		if g := w[i].Group(); g != nil {
			g.Role, g.Leader = "candidate", 0
			for j := range g.Members {
				g.Members[j].Alive = false
			}
		}
	}
}
