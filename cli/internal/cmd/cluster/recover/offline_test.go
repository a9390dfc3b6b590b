package recover

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
)

func TestStartOfACopyAvoidsTheClientPortOfTheOriginal(t *testing.T) {
	for _, c := range []struct {
		api  string
		addr core.Addr
		want string
	}{
		{"10.0.0.1:8101", "10.0.0.1:9501", "--listen 10.0.0.1:9501 --api-listen 10.0.0.1:8601,"},
		{"10.0.0.1:8101", "10.0.9.1:9001", "--listen 10.0.9.1:9001 --api-listen 10.0.9.1:8101,"},
		{"10.0.0.1:80", "10.0.0.1:7001", "--api-listen 10.0.0.1:6101,"},
		{"127.0.0.1:8101", "10.0.9.1:9501", "--api-listen 127.0.0.1:8601,"},
		{"", "10.0.9.1:9001", "--listen 10.0.9.1:9001,"},
		{"10.0.0.1:8101", "10.0.0.1:9001", "plan with --addresses"},
	} {
		var b strings.Builder
		plan := datadir.Recovery{IsCopy: true, Cluster: "staging", Nodes: []datadir.RecoveredNode{
			{Node: 1, Dir: "d", Addr: c.addr, Was: "10.0.0.1:9001", FormerAPI: c.api},
		}}
		outcome{Recovery: plan}.writeSteps(&b)
		if !strings.Contains(b.String(), c.want) {
			t.Errorf("got %q, want %q", b.String(), c.want)
		}
	}
}

func TestSurvivorWithDiscoveryIsStartedAsUsual(t *testing.T) {
	for _, hasDiscovery := range []bool{false, true} {
		var b strings.Builder
		outcome{Recovery: datadir.Recovery{
			Nodes: []datadir.RecoveredNode{{Node: 1, Dir: "d", HasDiscovery: hasDiscovery}},
			Lost:  []core.NodeID{2},
		}}.writeSteps(&b)
		steps := b.String()
		if strings.Contains(steps, "--id") == hasDiscovery || !strings.Contains(steps, "out of the DNS") {
			t.Errorf("with discovery %t: got\n%s", hasDiscovery, steps)
		}
	}
}
