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

// runMain returns the output of Main for a command line, which begins with the name of the binary.
func runMain(t *testing.T, words ...string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), self)
	c.Args, c.Env, c.Dir = words, []string{runsMain + "=1"}, t.TempDir()
	out, _ := c.CombinedOutput()
	return string(out)
}

func TestErrorQuotesAFileNameAsItWasTyped(t *testing.T) {
	for _, file := range []string{"raft-client status", "raft-node --id 1"} {
		got := runMain(t, "tidelock", "put", "k", "--file", file)
		if want := "open " + file + ": "; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOwnBinaryIsTheProgramOfItsName(t *testing.T) {
	for line, want := range map[string]string{
		"raft-node --version":                       "raft-node ",
		"raft-node --config missing.ini":            "raft-node: read configuration",
		"raft-node --data node --config missing":    "raft-node: read configuration",
		"raft-node --store wal config check --id 1": "OK nodes=1",
		"raft-client --version":                     "raft-client ",
		"raft-client get --help":                    "raft-client get - ",
		"mine --version":                            "tidelock ",
		"mine get --help":                           "  tidelock get ",
		"mine get":                                  "Try: mine get --help",

		// A program may have been built under these names.
		"raft-node node config check --id 1":   "OK nodes=1",
		"raft-node --id 1 node config check":   "OK nodes=1",
		"raft-node cluster status --help":      "cluster status - ",
		"raft-node rejoin":                     "want DIR",
		"raft-client client get --help":        "client get - ",
		"raft-client node config check --id 1": "OK nodes=1",
	} {
		if got := runMain(t, strings.Fields(line)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %.200q, want %q", line, got, want)
		}
	}
}
