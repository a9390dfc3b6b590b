package connect

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// GivenFlags returns the flags on the command line by which the cluster is reached. The commands
// that are advised need them too. None has a secret.
func GivenFlags(c *cli.Context) (flags []string) {
	for _, f := range Flags() {
		name := f.Names()[0]
		if program.Said(c, name) && name != "target" && name != "output" && name != "timeout" {
			flags = append(flags, fmt.Sprintf("--%s=%v", name, c.Value(name)))
		}
	}
	return flags
}

// HintSuffix returns what an advised command needs to reach the same machine, for a shell:
// MachineSuffix and GivenFlags.
func HintSuffix(c *cli.Context, o Options) string {
	suffix := MachineSuffix(o)
	for _, flag := range GivenFlags(c) {
		suffix += " " + quote.Shell(flag)
	}
	return suffix
}
