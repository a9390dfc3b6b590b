// Package links makes one binary stand for all programs: under the name raft-node or raft-client,
// it is that program.
package links

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// Program returns the program that a command such as os.Args[0] stands for, or nil for tidelock.
// The command lock starts the binary again under another name, and tidelock has that command too.
func Program(command string) func(program.Streams) *cli.Command {
	switch name := programOf(command); name {
	case "raft-node":
		return func(s program.Streams) *cli.Command { return node.New(name, s) }
	case "raft-client":
		delayFirstCollection()
		return func(s program.Streams) *cli.Command { return client.New(name, s) }
	}
	delayFirstCollection()
	return nil
}

// delayFirstCollection lets the heap grow twice as far before the first collection, unless GOGC is
// set. The libraries and the commands allocate most of the usual 4 MB, so a single request would
// otherwise pay for a collection.
func delayFirstCollection() {
	const delayed = 201 // percent; no command sets this value
	if os.Getenv("GOGC") != "" {
		return
	}
	restore := func(usual int) {
		if current := debug.SetGCPercent(usual); current != delayed {
			debug.SetGCPercent(current) // the command has set its own
		}
	}
	runtime.AddCleanup(new(*int), restore, debug.SetGCPercent(delayed))
}

// maxLinks is the number of symbolic links that programOf follows; Linux follows no more.
const maxLinks = 40

// programOf returns the program that a command stands for: the one that its file name begins with,
// as in raft-node.exe or raft-node-0.4. A symbolic link of any other name stands for its target,
// and everything else for tidelock.
func programOf(command string) string {
	for i := range maxLinks {
		for _, name := range []string{"raft-node", "raft-client", "tidelock"} {
			if strings.HasPrefix(strings.ToLower(filepath.Base(command)), name) {
				return name
			}
		}
		if i == 0 {
			command, _ = exec.LookPath(command) // Readlink fails if it is not found
		}
		target, err := os.Readlink(command)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			dir, _ := filepath.Split(command)
			target = dir + target // Join would remove .., which is wrong after a link to a directory
		}
		command = target
	}
	return "tidelock"
}
