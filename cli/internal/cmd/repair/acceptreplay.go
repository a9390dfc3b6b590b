package repair

import (
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// AcceptReplayOptions are the options of the command.
type AcceptReplayOptions struct {
	program.Streams
	Dir     string
	Machine string // empty: all
	JSON    bool
}

// NewAcceptReplay returns the command that lets a stopped node serve a state which differs from
// that of its earlier run. Package datadir changes the directory.
func NewAcceptReplay(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "accept-replay", Usage: "accept the state that a changed binary replays",
		ArgsUsage: "DIR",
		Description: "A node does not serve a machine whose replay gives another state than the\n" +
			"run before it, as after a change of a library. The previous binary serves the previous\n" +
			"state again. To keep the new binary, run this command on each stopped node.\n\n" +
			"The command discards the digests of the earlier run, so the next start serves what\n" +
			"its replay gives. The data stays, but acknowledged writes may come out differently.\n" +
			"Copy the data directory first: the next snapshot makes the change permanent.\n\n" +
			"  tidelock accept-replay data/node1\n" +
			"  tidelock accept-replay data/node1 --on-machine orders",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "on-machine", Usage: "accept only the machine with this `NAME`"},
			program.OutputFlag(),
		},
		Action: func(c *cli.Context) error {
			json, err := program.WantsJSON(c)
			switch {
			case err != nil:
				return err
			case c.NArg() != 1:
				return exit.Usagef("accept-replay: %d arguments given, want DIR", c.NArg())
			case c.IsSet("on-machine") && c.String("on-machine") == "":
				return exit.Usagef("accept-replay: --on-machine is empty, want the name of a machine")
			}
			return runAcceptReplay(AcceptReplayOptions{s, c.Args().First(), c.String("on-machine"), json})
		},
	}
}

// acceptReplayOutcome is the result in JSON.
type acceptReplayOutcome struct {
	Node     string   `json:"node"`
	Data     string   `json:"data"`
	Machines []string `json:"machines"` // whose digests were discarded
}

func runAcceptReplay(o AcceptReplayOptions) error {
	r, err := datadir.AcceptReplay(o.Dir, o.Machine)
	switch {
	case err != nil:
	case o.JSON:
		machines := append([]string{}, r.Machines...)
		err = connect.PrintJSON(o.Out, acceptReplayOutcome{exit.Node(r.Node), o.Dir, machines})
	case len(r.Machines) == 0:
		_, err = quote.Fprintf(o.Out, "OK node=%d: it has no digest to discard\n", r.Node)
	default:
		_, err = quote.Fprintf(o.Out, "OK node=%d: its next start accepts the replay of %s\n", r.Node,
			datadir.Some(r.Machines))
	}
	return err
}
