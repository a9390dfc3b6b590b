package up

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/process/logqueue"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// readyPeriod is the time between two checks of a node that starts.
const readyPeriod = 2 * time.Millisecond

// FixtureOptions are the options of the command.
type FixtureOptions struct{ program.Streams }

// ready is the line that the command prints.
type ready struct {
	URL       string `json:"url"`
	RoutesURL string `json:"routes_url"`
	Dir       string `json:"dir"` // for the caller to remove if the command is killed
}

// NewFixture returns the command that runs a node for one test of a program. The modules for tests
// of the Python and JavaScript packages start it, and stay thin because the rules are here.
func NewFixture(s program.Streams) *cli.Command {
	runNode := node.Options{Streams: s, Run: FixtureOptions{s}.run}.Command("fixture").Action
	return &cli.Command{
		Name: "fixture", Usage: "run an empty machine for one test of a program",
		Description: "Runs one node on free ports and in a temporary directory, and prints its URLs\n" +
			"as a line of JSON when the script is ready. At the end of its input, it stops the node\n" +
			"and removes the directory. It ignores RAFT_* variables. The packages for Python and\n" +
			"JavaScript start it for you: see docs/clients/testing.md.\n\n" +
			"  tidelock fixture --script shop.lua\n" +
			"  tidelock fixture --script shop.lua --config services.ini",
		Flags: flags(),
		Action: func(c *cli.Context) error {
			if c.String("script") == "" {
				return exit.Usagef("fixture: want a script, as in: tidelock fixture --script shop.lua")
			}
			if err := isolate(c); err != nil {
				return err
			}
			return runNode(c)
		},
	}
}

// run runs the node until the end of the input, or a signal.
func (o FixtureOptions) run(ctx context.Context, c server.Config) (err error) {
	logqueue.IgnoreSignals() // the reader of the output may die, and the directory must still go
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() { // ends with the input, or with the process
		_, _ = io.Copy(io.Discard, o.In) // an error also ends the test
		stop()
	}()
	if c.Dir, err = os.MkdirTemp("", "tidelock-fixture-"); err != nil {
		return fmt.Errorf("make data directory: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.Dir)) }()
	c.Development.UserOf = devcluster.UserOf
	n, err := server.Start(ctx, c)
	if n == nil {
		return err
	}
	if err = o.announce(n, c.Dir); err == nil {
		<-n.Done()
	}
	return cmp.Or(n.Close(), err)
}

// announce prints the addresses of a node once it is ready, unless it stops first. A node whose
// script is refused waits for that of another node, so that ends the command.
func (o FixtureOptions) announce(n *server.Node, dir string) error {
	ticker := time.NewTicker(readyPeriod)
	defer ticker.Stop()
	for {
		status := n.Status()
		if _, isReady := api.Checks(status, false); isReady {
			return json.NewEncoder(o.Out).Encode(ready{
				URL: "http://" + n.Addr(), RoutesURL: "http://" + n.RoutesAddr(), Dir: dir,
			})
		}
		for _, p := range status.Logged {
			if p.Part == "script" {
				return exit.Mark(errors.New(p.Text), exit.ErrRefused)
			}
		}
		select {
		case <-ticker.C:
		case <-n.Done():
			return nil
		}
	}
}
