package main

import (
	_ "example.com/released/onefile"
	_ "example.com/released/unixsock"
	"github.com/tidelock-raft/tidelock/cli"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

func main() { cli.Main() }
