package program

import (
	"os"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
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
