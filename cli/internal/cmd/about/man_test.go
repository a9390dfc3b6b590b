package about

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestEachCommandHasAPage(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man1")
	err := runMan(ManOptions{program.Streams{Out: io.Discard}, dir, "v1", []*cli.Command{{
		Name: "p", Subcommands: []*cli.Command{{
			Name: "get", Usage: "read", Description: "Reads\n.lua files.\n\n  p get 'a\\n'",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "from", Value: "x", Usage: "a `FILE`", EnvVars: []string{"FROM"}},
			},
		}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"p.1": ".B get\nread; see\n.BR p\\-get (1)\n",
		"p-get.1": `.SH DESCRIPTION
Reads
\&.lua files.
.PP
.nf
  p get \(aqa\en\(aq
.fi
.SH OPTIONS
.TP
\fB\-\-from\fR \fIFILE\fR
a FILE
(default: x)
[$FROM]
`,
	} {
		got, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %v, got\n%s\nwant in it\n%s", file, err, got, want)
		}
	}
}
