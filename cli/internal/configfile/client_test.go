package configfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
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
