package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestInitRefusesAURLWithBackups(t *testing.T) {
	const name = "20300131T120000.000Z-0000000000000001-node1.snap"
	dir := t.TempDir()
	for _, file := range []string{name, name + ".sha256"} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	config := saved(t, "discover = 127.0.0.1\nbackup = file://"+dir+"\n")
	_, code, out := run(t, "init --timeout 1s --config "+config)
	if code == exit.OK || !strings.Contains(out, "run tidelock restore with that URL") {
		t.Errorf("got code %d, %s", code, out)
	}
}
