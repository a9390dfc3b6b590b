// Raft-client sends requests to a cluster. It is the command tidelock client as a program.
package main

import (
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func main() {
	program.Main(func(s program.Streams) *cli.Command { return client.New("raft-client", s) })
}
