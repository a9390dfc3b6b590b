package restore

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestCommandForTheOthersIsReadyToRun(t *testing.T) {
	for listen, endpoints := range map[string]string{
		"127.0.0.1:8101": "", ":8103": "", "0.0.0.0:8104": " --endpoints 127.0.0.1:8104",
		"db1:8101": " --endpoints db1:8101",
	} {
		var out strings.Builder
		rest := others{source: quote.Shell("/a b.tar"), names: []string{"shop"}}
		rest.print(&out, server.Config{Cluster: "new", APIListen: listen}, nil, false)
		want := "\n  tidelock machine restore --all '/a b.tar' --cluster new" + endpoints + "\n"
		if !strings.HasSuffix(out.String(), want) {
			t.Errorf("%s: got %s, want %s", listen, &out, want)
		}
	}
}

func TestCommandForTheOthersFitsASmallerCluster(t *testing.T) {
	var out strings.Builder
	rest := others{source: "a.tar", names: []string{"shop"}, replicas: 3}
	rest.print(&out, server.Config{ID: 1, Cluster: "new"}, nil, false)
	if want := " --cluster new --replicas 1\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %s, want %s", &out, want)
	}
}
