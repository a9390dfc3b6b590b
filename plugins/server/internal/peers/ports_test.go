package peers

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

func TestOpenPeerPortIsLogged(t *testing.T) {
	for listen, want := range map[core.Addr]bool{
		"0.0.0.0:1": true, ":1": true, "[::]:1": true, "192.0.2.1:1": true, "a.invalid:1": true,
		"127.0.0.2:1": false, "[::1]:1": false, "localhost:1": false, "/run/node.sock": false,
	} {
		for _, insecure := range []bool{false, true} {
			var log bytes.Buffer
			c := Config{Insecure: insecure, Env: plugins.Env{Log: slog.New(slog.NewTextHandler(&log, nil))}}
			tcp := Transport{Name: "tcp", Listen: listen, TLS: secure.Peers{}.InForce()}
			c.warnOfOpenPorts([]core.PeerPort{tcp.port(nil)})
			if got := strings.Contains(log.String(), "no TLS between nodes"); got != (want && !insecure) {
				t.Errorf("%s, insecure %v: logged %q", listen, insecure, &log)
			}
		}
	}
}
