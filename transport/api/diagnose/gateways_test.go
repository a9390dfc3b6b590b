package diagnose

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// relayed returns the answer of a gateway that passes on the status of a node.
func relayed(n Node) Node {
	status := *n.Status
	status.Node = 0
	return Node{Endpoint: "g:8001", Status: &status}
}

func TestGatewayAnswersForItsCluster(t *testing.T) {
	healthy, lacking := healthyNodes(), healthyNodes()
	silent(lacking, 3)
	alone := Node{Endpoint: "g:8001", Status: &core.NodeStatus{Unreached: "it reaches no node"}}
	for _, c := range []struct {
		want  string
		nodes []Node
	}{
		{"3 voters, tolerates 1 failure [warning gateway]", []Node{relayed(healthy[0])}},
		{"tolerates 0 failures [error down warning gateway]", []Node{relayed(lacking[0])}},
		{"3 voters, tolerates 1 failure []", append(healthyNodes(), relayed(healthy[0]))},
		{"it reaches no leader [error gateway]", []Node{relayed(healthy[1])}},
		{"it reaches no leader [error gateway]", []Node{alone}},
	} {
		s := NewView(c.nodes).checkedOverview()
		var causes []string
		for _, f := range s.Findings {
			causes = append(causes, f.Severity, f.Cause)
		}
		if got := fmt.Sprint(s.Headline, " ", causes); !strings.HasSuffix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
		if slices.ContainsFunc(s.Nodes, func(r Row) bool { return r.Node == 0 }) {
			t.Errorf("the gateway is listed as a node: %+v", s.Nodes)
		}
	}
}

func TestSilentNodeWithoutANameIsDown(t *testing.T) {
	for _, isSilent := range []bool{true, false} {
		nodes := healthyNodes()
		nodes[2].Status.Peers[0].HeardMS = 9000
		if isSilent {
			silent(nodes, 3)
		}
		nodes[0].Status.Peers[1].Error = "dial tcp: lookup node3: no such host"
		all := NewView(nodes).checkedFindings()
		f := all[len(all)-1]
		if f.Cause != "unresolved_name" || (f.Follows == "down") != isSilent {
			t.Errorf("silent: %v; got %+v", isSilent, all)
		}
	}
}

func TestGuessesThatAreNoMembersAreDropped(t *testing.T) {
	nodes := append(healthyNodes(), Node{Endpoint: "e:4", ID: 4})
	silent(nodes, 3)
	if got := WithoutGuesses(nodes); len(got) != 3 || got[2].ID != 3 {
		t.Errorf("got %+v, want the three members", got)
	}
	if got := WithoutGuesses(nodes[2:]); len(got) != 2 {
		t.Errorf("without any answer: got %+v, want both", got)
	}
}

func TestBuildsOfOneCommitAreOneVersion(t *testing.T) {
	for versions, want := range map[[3]string]int{
		{"c1506aec", "v0.0.0-20260102030405-c1506aec0123", "c1506ae-dirty"}:            0,
		{"v1.0.0-3-gc1506ae", "v1.0.1-0.20260102030405-c1506aec0123+dirty", "c1506ae"}: 0,
		{"v1.0.0", "v1.0.0+dirty", "v1.0.0-dirty"}:                                     0,
		{"c1506aec", "c1506aec", "v0.0.0-20260102030405-3e2713950123"}:                 1,
		{"v1.0.0", "v1.0.0", "v1.0.0-3-gc1506ae"}:                                      1,
		{"v1.0.0-rc1", "v1.0.0-rc1", "v1.1.0-rc1"}:                                     1,
	} {
		nodes := healthyNodes()
		for i, version := range versions {
			nodes[i].Status.Version = version
		}
		if got := versionSkew(NewView(nodes)); len(got) != want {
			t.Errorf("%v: got %+v, want %d findings", versions, got, want)
		}
	}
}

func TestSettingsForAGatewayBlameNoCertificateOfANode(t *testing.T) {
	leader := answered(1, 0, 1, 2)
	leader.Group().Members[1].API = "e:2"
	discovering([]Node{leader}, core.DiscoveryMember)
	leader.Status.Discovery.Seen = []core.DiscoveredNode{discovered(2, 2, core.DiscoveryMember)}
	otherName := x509.HostnameError{Certificate: new(x509.Certificate), Host: "e"}
	for _, c := range []struct {
		name     string
		first    Node
		err      error
		isBlamed bool
	}{
		{"a gateway has another name", relayed(leader), otherName, false},
		{"a gateway has another authority", relayed(leader), x509.UnknownAuthorityError{}, false},
		{"only a gateway has no TLS", relayed(leader), trouble.ErrNeedsTLS, false},
		{"a node has another name", leader, otherName, false},
		{"one node has another authority", leader, x509.UnknownAuthorityError{}, true},
	} {
		refusing := statusFunc(func(string) (core.NodeStatus, error) { return core.NodeStatus{}, c.err })
		nodes := AskSeen(t.Context(), refusing, Search(t.Context(), refusing, []Node{c.first}))
		if got := refused(NewView(nodes)); (len(got) > 0) != c.isBlamed {
			t.Errorf("%s: got the findings %+v, want any: %t", c.name, got, c.isBlamed)
		}
	}
}
