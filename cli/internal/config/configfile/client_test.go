package configfile

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestClientsAskTheNamesOfDiscovery(t *testing.T) {
	for text, want := range map[string]string{
		"discover = db":                                  "db:8101",
		"discover = db\nbind = 0.0.0.0":                  "db:8101",
		"discover = db:9100\napi-listen = 0.0.0.0:8100":  "db:8100",
		"discover = a, 10.0.0.2:9000, ::1, [::2]:9000,a": "a:8101 10.0.0.2:8101 [::1]:8101 [::2]:8101",
		"discover = db\nid = 2":                          "2=127.0.0.1:8102",
	} {
		path := filepath.Join(t.TempDir(), "tidelock.ini")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := ReadClient(path)
		if got := strings.Join(c.Endpoints, " "); err != nil || got != want {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
}

func TestClientsTakeTheTLSOfTheClientPort(t *testing.T) {
	var peers, clients secure.Files
	for _, files := range []*secure.Files{&peers, &clients} {
		authority, err := securetest.New(t.TempDir())
		if err == nil {
			*files, err = authority.Shared("db")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for mode, want := range map[string]map[string]string{
		"optional": nil,
		"required": {"tls": "true", "tls.ca": clients.CA},
		"mutual": {
			"tls": "true", "tls.ca": clients.CA, "tls.cert": clients.Cert, "tls.key": clients.Key,
		},
	} {
		text := fmt.Sprintf("[transport.tls]\nca = %s\n[api.tls]\ncert = %s\n"+
			"key = %s\nca = %s\nmode = %s",
			peers.CA, clients.Cert, clients.Key, clients.CA, mode)
		c, err := ReadClient(write(t, filepath.Join(t.TempDir(), "c.ini"), text))
		if got := c.TLSFlags(func(string) bool { return false }); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", mode, got, err, want)
		}
	}
}
