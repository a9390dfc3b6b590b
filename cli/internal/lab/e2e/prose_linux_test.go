package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestOnlyAPersonAtATerminalGetsProse types commands on a pseudo-terminal.
func TestOnlyAPersonAtATerminalGetsProse(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	const inJSON = `{"error":"unknown_command","message":"kv has no 'x'"}` + "\r\n"
	const usage = "get: wrong number of arguments: got 0, want KEY\r\nTry: "
	variables := []string{"RAFT_ENDPOINTS=" + c.Endpoints()}
	for line, want := range map[string]string{
		"tidelock call x": "error: kv has no 'x' (unknown_command). " +
			"Run tidelock describe to list the commands and queries.\r\n1",
		"tidelock call x --output json": inJSON + "1",
		"tidelock call x | cat":         inJSON + "0",
		"raft-client call x":            inJSON + "1",

		"tidelock call len":  "error: len is a query. Use tidelock query len.\r\n1",
		"tidelock query put": "error: put is a command. Use tidelock call put.\r\n1",

		"tidelock get":               "error: " + usage + "tidelock get --help\r\n64",
		"tidelock get --output json": "tidelock: " + usage + "tidelock get --help\r\n64",
		"raft-client get":            "raft-client: " + usage + "raft-client get --help\r\n64",
	} {
		script := filepath.Join(programs.dir, line) + `; echo "$? ended"`
		term := openTerminal(t, t.TempDir(), variables, "sh", "-c", script)
		if got := strings.TrimSpace(term.await(" ended")); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestReplicatedAdviceSaysTidelockAtATerminal(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	c.says(t, "machine set default --max-size 4KiB", exit.OK, "OK")
	variables := []string{"RAFT_ENDPOINTS=" + c.Endpoints()}
	for line, want := range map[string]string{
		"tidelock put x " + strings.Repeat("x", 5000): "raise the limit: tidelock machine set default",
		"tidelock access enable":                      "there is no admin; tidelock user add NAME",
	} {
		script := filepath.Join(programs.dir, line) + `; echo " ended"`
		term := openTerminal(t, t.TempDir(), variables, "sh", "-c", script)
		if got := term.await(" ended"); !strings.Contains(got, want) {
			t.Errorf("%.30s: got %q, want %q", line, got, want)
		}
	}
}
