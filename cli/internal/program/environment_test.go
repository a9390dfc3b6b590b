package program

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestUnknownVariablesAreWarnedOf(t *testing.T) {
	root := &cli.Command{Name: "p", Subcommands: []*cli.Command{{Flags: []cli.Flag{
		&cli.StringFlag{Name: "store.wal.segment", EnvVars: []string{"RAFT_STORE_WAL_SEGMENT"}},
	}}}}
	for name, nearest := range map[string]string{
		"RAFT_ENDPOINT":          "RAFT_ENDPOINTS",
		"RAFT_TIME_OUT":          "RAFT_TIMEOUT",
		"RAFT_STORE_WAL_SEGMNT":  "RAFT_STORE_WAL_SEGMENT",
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
		want := ""
		if nearest != "" {
			want = "p: warning: unknown environment variable " + name + "; did you mean " + nearest + "?\n"
		}
		var got strings.Builder
		warn(&got, root, []string{name + "=x"})
		if got.String() != want {
			t.Errorf("%s: got %q, want %q", name, got.String(), want)
		}
	}
}
