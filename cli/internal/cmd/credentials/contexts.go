package credentials

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// A change waits lockTime for another to end, and looks after each lockPause.
const (
	lockTime  = 10 * time.Second
	lockPause = 10 * time.Millisecond
)

// NewContext returns the commands that keep endpoints, TLS and a user under a name. Package connect
// applies them.
func NewContext(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "context", Usage: "save endpoints, TLS settings and a user under a name",
		Description: "Commands use the context that --context names, or else the current one unless\n" +
			"--endpoints is set. Flags and environment variables override its values. Contexts are\n" +
			"in tidelock/contexts.json in the user's configuration directory, such as ~/.config.\n\n" +
			"  tidelock context add prod --endpoints a:8101,b:8102,c:8103 --tls.ca ca.pem\n" +
			"  tidelock context use prod\n" +
			"  tidelock get x --context staging",
		Subcommands: []*cli.Command{
			newAdd(env),
			contextCommand(env, "use", "NAME", "make a context the current one", 1, 1, use,
				"Commands then use this context, unless --context or --endpoints is set. The name\n"+
					"none clears the current context.\n\n"+
					"  tidelock context use prod"),
			contextCommand(env, "list", "", "list the contexts", 0, 0, list,
				"Lists the contexts, and marks the one that commands use.\n\n  tidelock context list"),
			contextCommand(env, "show", "[NAME]", "print a context, without its secrets", 0, 1, show,
				"Prints a context, by default the one that commands use.\n\n"+
					"  tidelock context show prod"),
			// An earlier release may have saved a token as a name.
			args.DataArguments(contextCommand(env, "remove", "NAME", "remove a context", 1, 1, remove,
				"Removes a context, but not the files that it names.\n\n"+
					"  tidelock context remove prod")),
		},
	}
}

// contextAction is a command for the file at path.
type contextAction func(c *cli.Context, path string) (connect.Result, error)

func contextCommand(
	env connect.Env, name, arguments, usage string, least, most int, run contextAction, text string,
) *cli.Command {
	return &cli.Command{
		Name: name, ArgsUsage: arguments, Usage: usage, Description: text,
		Flags: []cli.Flag{program.OutputFlag()},
		Action: func(c *cli.Context) error {
			o, err := connect.ParseLocal(env, c, least, most)
			if err != nil {
				return err
			}
			if env.Files.Contexts == "" {
				return exit.Usagef("there is no directory for contexts; set HOME or XDG_CONFIG_HOME")
			}
			result, err := run(c, env.Files.Contexts)
			if errors.Is(err, exit.ErrUsage) {
				return err
			}
			return o.Print(result, err)
		},
	}
}

// changedContext is the result of a change in JSON.
type changedContext struct {
	Context string `json:"context"`
	Current string `json:"current"`
}

// Text implements connect.Result.
func (r changedContext) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK context=%s current=%s\n", r.Context, r.Current)
	return err
}

// changeContexts reads, changes and writes the file under a lock, so that no concurrent change is
// lost.
func changeContexts(path, name string, edit func(*connect.Contexts) error) (connect.Result, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	held, err := vfs.OS().Lock(path + ".lock")
	for end := time.Now().Add(lockTime); errors.Is(err, vfs.ErrLocked) && time.Now().Before(end); {
		time.Sleep(lockPause)
		held, err = vfs.OS().Lock(path + ".lock")
	}
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	defer held.Close()
	all, err := connect.ReadContexts(path)
	if err == nil {
		err = edit(&all)
	}
	if err != nil {
		return nil, err
	}
	result := changedContext{access.HideTokens(name), access.HideTokens(all.Current)}
	if all.Current == "" {
		result.Current = connect.NoContext
	}
	return result, all.Write(path)
}

func use(c *cli.Context, path string) (connect.Result, error) {
	name := c.Args().First()
	return changeContexts(path, name, func(all *connect.Contexts) (err error) {
		all.Current = ""
		if name != connect.NoContext {
			all.Current = name
			_, err = all.Find(name)
		}
		return err
	})
}

func remove(c *cli.Context, path string) (connect.Result, error) {
	name := c.Args().First()
	return changeContexts(path, name, func(all *connect.Contexts) error {
		_, err := all.Find(name)
		delete(all.ByName, name)
		if all.Current == name {
			all.Current = ""
		}
		return err
	})
}
