package configfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestClientUsesTheNamesOfDiscovery(t *testing.T) {
	for text, want := range map[string]string{
		"discover = db.example.org":                         "db.example.org:8101",
		"discover = a:9100, [::1]:9100\napi-listen = :8100": "a:8100 [::1]:8100",
		"discover = a\nid = 2\nbind = 10.0.0.2":             "2=10.0.0.2:8102",
	} {
		path := filepath.Join(t.TempDir(), "tidelock.ini")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := ReadClient(path); err != nil || strings.Join(c.Endpoints, " ") != want {
			t.Errorf("%q: got %q, %v; want %s", text, c.Endpoints, err, want)
		}
	}
}
