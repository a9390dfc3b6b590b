package program

import (
	"os"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestLineEndIsNoPartOfAVariable(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"RAFT_CONFIG", "a b.ini\r", "a b.ini"},
		{"RAFT_ON_MACHINE", "shop\r\n", "shop"},
		{"RAFT_ELECTION", "\n", ""},
		{"RAFT_PASSWORD", "secret\n", "secret\n"},
		{"OTHER", "a\n", "a\n"},
	} {
		t.Setenv(c.name, c.value)
		trimLineEnds()
		if got := os.Getenv(c.name); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNearMissOfAVariableIsRefused(t *testing.T) {
	root := &cli.Command{Name: "p", Subcommands: []*cli.Command{{Flags: []cli.Flag{
		&cli.StringFlag{Name: "store.wal.segment", EnvVars: []string{"RAFT_STORE_WAL_SEGMENT"}},
	}}}}
	for name, nearest := range map[string]string{
		"RAFT_ENDPOINT":          "RAFT_ENDPOINTS",
		"RAFT_TIME_OUT":          "RAFT_TIMEOUT",
		"RAFT_STORE_WAL_SEGMNT":  "RAFT_STORE_WAL_SEGMENT",
		"RAFT_ONMACHINE":         "RAFT_ON_MACHINE",
		"RAFT_CONTXET":           "RAFT_CONTEXT",
		"RAFT_CONFIG_FILE":       "RAFT_CONFIG",
		"RAFT_BACKUP_URL":        "RAFT_BACKUP",
		"RAFT_DATA_DIR":          "RAFT_DATA",
		"RAFT_TOKEN_PATH":        "RAFT_TOKEN_FILE",
		"RAFT_MACHINE_NAME":      "RAFT_ON_MACHINE",
		"raft_id":                "RAFT_ID",
		"RAFTBASE_PORT":          "", // of Kubernetes
		"RAFT_DRYRUN":            "RAFT_PLAN",
		"RAFT_Endpoints":         "RAFT_ENDPOINTS",
		"raft_endpoints":         "RAFT_ENDPOINTS",
		"RAFTENDPOINTS":          "RAFT_ENDPOINTS",
		"CRAFT_CONFIG":           "",
		"RAFT":                   "",
		"RAFT_DB_SERVICE_PORT":   "",
		"RAFT_ENDPOINTS":         "", // of another program
		"RAFT_STORE_WAL_SEGMENT": "",
		"RAFT_STORE_PAPER_SIZE":  "", // of a plugin that another program has
		"RAFT_API_HTTP_LISTEN":   "",
		"RAFT_SERVICE_HOST":      "", // of Kubernetes
		"RAFT_PORT_8101_TCP":     "",
		"RAFT_PORT":              "",
		"RAFT_LOCK_JOB_RE4R":     "", // of lock
		"RAFTER":                 "",
		"HOME":                   "",
	} {
		var warnings strings.Builder
		err := checkVariables(&warnings, root, []string{name + "=x"})
		want := "unknown environment variable " + name + "; rename it to " + nearest + ", or unset it"
		if warnings.Len() > 0 || (err == nil) != (nearest == "") ||
			err != nil && (err.Error() != want || exit.Of(err) != exit.Usage) {
			t.Errorf("%s: got %v and %q, want the suggestion %q", name, err, &warnings, nearest)
		}
	}
}

func TestVariableOfOtherSoftwareGetsAWarning(t *testing.T) {
	for _, name := range []string{"RAFT_COLOUR", "RAFT_PID", "RAFT_UID"} {
		var got strings.Builder
		err := checkVariables(&got, &cli.Command{Name: "p"}, []string{name + "=x"})
		if want := "p: warning: unknown environment variable " + name + "\n"; got.String() != want ||
			err != nil {
			t.Errorf("got %v and %q, want %q", err, &got, want)
		}
	}
}
