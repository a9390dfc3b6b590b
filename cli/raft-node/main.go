// Raft-node runs a node of a cluster. It is the command tidelock node as a program.
package main

import (
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

func main() {
	program.Main(func(s program.Streams) *cli.Command { return node.New("raft-node", s) })
}
