package peers

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestPortSaysWhetherOtherHostsReachIt(t *testing.T) {
	for listen, want := range map[core.Addr]bool{
		"0.0.0.0:1": true, ":1": true, "[::]:1": true, "192.0.2.1:1": true, "a.invalid:1": true,
		"127.0.0.2:1": false, "[::1]:1": false, "localhost:1": false, "/run/node.sock": false,
	} {
		if got := (Transport{Name: "tcp", Listen: listen}).port(nil).Exposed; got != want {
			t.Errorf("%s: got %v, want %v", listen, got, want)
		}
	}
}
