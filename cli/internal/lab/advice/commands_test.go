package advice

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
)

// TestAdvisedCommandsExist reads the commands of remedies from the source, since the seeds do not
// raise all findings.
func TestAdvisedCommandsExist(t *testing.T) {
	paths, err := filepath.Glob("../../../../transport/api/diagnose/*.go")
	if err != nil || paths == nil {
		t.Fatalf("got %q, %v", paths, err)
	}
	advised := regexp.MustCompile(`(?:run|look)\("(tidelock [^"]*)"`)
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range advised.FindAllStringSubmatch(string(source), -1) {
			words := strings.Fields(m[1])
			if words[1] == "node" { // the operator starts nodes without it
				continue
			}
			c := rootOf(connect.Env{})
			for _, word := range words[1:] {
				if name, isFlag := strings.CutPrefix(word, "--"); isFlag && !hasFlag(c, name) {
					t.Errorf("%s: %s: no flag %s", path, m[1], word)
				} else if !isFlag && c.Subcommands != nil {
					if c = c.Command(word); c == nil {
						t.Fatalf("%s: %s: no command %s", path, m[1], word)
					}
				}
			}
		}
	}
}

func hasFlag(c *cli.Command, name string) bool {
	return slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
		return slices.Contains(f.Names(), name)
	})
}
