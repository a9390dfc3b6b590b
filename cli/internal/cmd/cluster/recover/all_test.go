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
		plan := datadir.AllRecovery{IsCopy: true, Cluster: "staging", Nodes: []datadir.AllNode{
			{Node: 1, Dir: "d", Addr: c.addr, Was: "10.0.0.1:9001", FormerAPI: c.api},
		}}
		allOutcome{AllRecovery: plan}.writeSteps(&b)
		if !strings.Contains(b.String(), c.want) {
			t.Errorf("got %q, want %q", b.String(), c.want)
		}
	}
}
