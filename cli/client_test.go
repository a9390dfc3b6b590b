package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// ofCluster are the commands and groups that do not act on one machine.
var ofCluster = []string{
	"access", "user", "role", "token", "context", "machine", "log audit", "version",
	"cluster add", "cluster promote", "cluster demote", "cluster remove", "cluster address",
	"cluster status", "cluster why", "cluster members", "cluster transfer", "cluster upgrade",
	"cluster admit", "cluster rebalance", "cluster drain", "cluster snapshot inspect",
	"cluster recover", // which is dangerous, and takes a machine only from the command line
}

// A command that lacks the variable by mistake would act on the default machine.
func TestEveryCommandTakesMachineOrIsOfCluster(t *testing.T) {
	var visit func(name string, c *cli.Command)
	visit = func(name string, c *cli.Command) {
		takes := slices.Contains(program.Variables(c), "RAFT_ON_MACHINE")
		if isOfCluster := slices.Contains(ofCluster, name); isOfCluster || len(c.Subcommands) == 0 {
			if takes == isOfCluster {
				t.Errorf("%s: reads RAFT_ON_MACHINE: %t, is of the cluster: %t", name, takes, isOfCluster)
			}
			return
		}
		for _, sub := range c.Subcommands {
			visit(strings.TrimSpace(name+" "+sub.Name), sub)
		}
	}
	visit("", client.New("raft-client", program.Streams{}))
}
