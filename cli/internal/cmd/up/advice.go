package up

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// pushCommand returns the command that installs the file of --script in a running cluster. It has
// FILE in place of a script that was named in another way.
func (o options) pushCommand(s supervisor.Status) string {
	var last settings
	_ = supervisor.Load(o.settingsPath(), &last) // without the file, the command has FILE
	script := "FILE"
	for _, flag := range last.Flags {
		if name, ok := strings.CutPrefix(flag, "--script="); ok {
			script = name
		}
	}
	// An absolute path also holds after up has returned to the directory of the last start.
	if path := filepath.Join(o.resolve(last.From), script); !filepath.IsAbs(script) && exists(path) {
		script = path
	}
	return "tidelock script push " + quote.Shell(script) + " --endpoints " + quote.Shell(s.Address)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// restartCommand returns the commands that start the cluster again with some flags.
func (o options) restartCommand(flags []string) string {
	dir, where := o.dir, ""
	if here, err := os.Getwd(); err == nil {
		dir = strings.TrimPrefix(dir, here+string(filepath.Separator))
	}
	if dir != defaultDir {
		where = " --dir " + quote.Shell(dir)
	}
	command := "tidelock down" + where + " && tidelock up" + where
	for _, flag := range flags {
		command += " " + quote.Shell(flag)
	}
	return command
}
