package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// runsMain is the variable that makes the binary of the tests a user's program.
const runsMain = "TIDELOCK_TEST_RUNS_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(runsMain) != "" {
		Main()
	}
	m.Run()
}

func TestOwnBinaryIsTheProgramOfItsName(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"raft-node --version":                       "raft-node ",
		"raft-node --config missing.ini":            "raft-node: read configuration",
		"raft-node --data node --config missing":    "raft-node: read configuration",
		"raft-node --store wal config check --id 1": "OK nodes=1",
		"raft-client --version":                     "raft-client ",
		"raft-client get --help":                    "raft-client get - ",
		"mine --version":                            "tidelock ",

		// A program may have been built under these names.
		"raft-node node config check --id 1":   "OK nodes=1",
		"raft-node --id 1 node config check":   "OK nodes=1",
		"raft-node cluster status --help":      "cluster status - ",
		"raft-node migrate-store":              "--from must be STORE:DIR",
		"raft-client client get --help":        "client get - ",
		"raft-client node config check --id 1": "OK nodes=1",
	} {
		c := exec.CommandContext(t.Context(), self)
		c.Args, c.Env, c.Dir = strings.Fields(line), []string{runsMain + "=1"}, t.TempDir()
		if got, _ := c.CombinedOutput(); !strings.Contains(string(got), want) {
			t.Errorf("%s: got %.200q, want %q", line, got, want)
		}
	}
}
