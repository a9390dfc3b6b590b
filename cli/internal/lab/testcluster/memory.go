package testcluster

import (
	"fmt"
	"os/exec"
)

// NodeGiB is the memory of a node whose speed is measured, unless its data needs more.
const NodeGiB = 1

// GiBFor returns the memory of a measured node with this many small rows: NodeGiB per million.
func GiBFor(rows int) int { return NodeGiB * max((rows+999_999)/1_000_000, 1) }

// LimitMemory limits the memory of a command that is not started yet; zero means no limit. It uses
// ulimit, which all releases honour. The program replaces the shell, and so has the process's id.
func LimitMemory(c *exec.Cmd, gib int) {
	if gib == 0 {
		return
	}
	script := fmt.Sprintf(`ulimit -d %d && exec "$0" "$@"`, gib<<20)
	c.Path, c.Args = "/bin/sh", append([]string{"sh", "-c", script, c.Path}, c.Args[1:]...)
}
