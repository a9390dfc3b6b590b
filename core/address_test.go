package core_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestNewAddressIsHostAndPort(t *testing.T) {
	for addr, valid := range map[core.Addr]bool{
		"a:1": true, "node_1.Example-x.org.:65535": true, "grpc://10.0.0.1:9001": true,
		"[::1]:1": true, "[fe80::1%eth0]:1": true, "/run/node.sock:1": true,
		"": false, "a": false, ":1": false, "a:0": false, "a:65536": false, "a:+1": false,
		"a:http": false, "a;b:1": false, "a b:1": false, "a\x1b[2J:1": false, "-e:1": false,
		"a,2=b:1": false, "$(a)://b:1": false, "://a:1": false, "[fe80::1%$(a)]:1": false,
		"a/b:1": false, "a:1\n": false, "\u0430:1": false,
	} {
		if err := addr.Check(); (err == nil) != valid {
			t.Errorf("%q: got %v, want valid = %v", addr, err, valid)
		}
	}
}
