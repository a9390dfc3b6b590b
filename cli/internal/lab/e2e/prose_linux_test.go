package e2e

import (
	"path/filepath"
	"strings"
	"testing"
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
