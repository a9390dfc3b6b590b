package machine

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func newSet(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "set", Usage: "change the size limit, the replicas or their nodes", ArgsUsage: "NAME",
		Description: "With --max-size, commands fail that would grow the state beyond SIZE. Reads and\n" +
			"deletions go on, also if the state is larger already. With --replicas, the command adds\n" +
			"or removes replicas while the machine runs, and waits for that. With --nodes, it moves\n" +
			"the machine to those nodes likewise. A later rebalance may move it again.\n\n" +
			"  tidelock machine set shop --max-size 512MiB\n" +
			"  tidelock machine set shop --max-size none\n" +
			"  tidelock machine set shop --replicas 5\n" +
			"  tidelock machine set shop --nodes 4,5,6",
		Flags: append(connect.DirectoryFlags(0), maxSizeFlag("unchanged"), &cli.IntFlag{
			Name: "replicas", DefaultText: "unchanged", Usage: "odd `NUMBER` of replicas",
		}, &cli.StringFlag{
			Name: "nodes", DefaultText: "unchanged",
			Usage: "move the replicas to the nodes with these `IDS`, such as 4,5,6",
		}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, o connect.Options) error {
			name, err := nameToSet(c)
			if err != nil {
				return err
			}
			s, err := parseSettings(c, name)
			if err != nil {
				return err
			}
			if connect.IsPattern(name) {
				return setAll(c, o, name, s)
			}
			return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
				g, err := to.SetMachine(ctx, name, s)
				result := settings{Machine: name, MaxSize: s.MaxSize}
				if err == nil && (s.Replicas != 0 || s.Nodes != nil) {
					result.Replicas = createdOf(ctx, o, to, g).Replicas
				}
				if err == nil && s.Nodes != nil {
					warnOfZones(ctx, o, to, g)
				}
				return result, err
			})
		}),
	}
}

func maxSizeFlag(byDefault string) cli.Flag {
	return &cli.StringFlag{
		Name: "max-size", DefaultText: byDefault,
		Usage: "limit the state to `SIZE`, such as 512MiB, or none",
	}
}

// parseMaxSize returns the value of --max-size in bytes, or zero for none.
func parseMaxSize(c *cli.Context) (int64, error) {
	text := c.String("max-size")
	if text == "none" {
		return 0, nil
	}
	var size plugins.Bytes
	if err := size.UnmarshalText([]byte(text)); err != nil {
		return 0, exit.Usagef("--max-size %.80q: %w, or none", text, err)
	}
	if err := directory.CheckMaxSize(int64(size)); err != nil {
		return 0, exit.Usagef("--max-size: %w", err)
	}
	return int64(size), nil
}

func parseSettings(c *cli.Context, name string) (s client.MachineSettings, err error) {
	s.Replicas = c.Int("replicas")
	switch err := directory.CheckName(name); {
	case !c.IsSet("max-size") && !c.IsSet("replicas") && !c.IsSet("nodes"):
		return s, exit.Usagef("set needs --max-size, --replicas or --nodes")
	case name == core.DefaultMachine && (c.IsSet("replicas") || c.IsSet("nodes")):
		return s, exit.Usagef("every node holds the machine %s; tidelock cluster add and remove "+
			"change the nodes", name)
	case name != core.DefaultMachine && err != nil && !connect.IsPattern(name):
		return s, exit.Usagef("set: %w%s", err, connect.QuotingHint(name))
	}
	if c.IsSet("max-size") {
		s.MaxSize = new(int64)
		if *s.MaxSize, err = parseMaxSize(c); err != nil {
			return s, err
		}
	}
	if c.IsSet("nodes") {
		if s.Nodes, err = parseNodes(c); err != nil {
			return s, err
		}
	}
	return s, checkReplicas(c)
}

// settings is the result of set in JSON. It has what was set.
type settings struct {
	Machine  string        `json:"machine"`
	MaxSize  *int64        `json:"max_size,omitempty"` // zero: none
	Replicas []core.NodeID `json:"replicas,omitempty"`
}

// Text implements connect.Result.
func (r settings) Text(w io.Writer) error {
	words := append([]string{quote.Sprintf("OK machine=%s", r.Machine)}, r.words()...)
	_, err := fmt.Fprintln(w, strings.Join(words, " "))
	return err
}

// words returns the settings as NAME=VALUE.
func (r settings) words() (list []string) {
	if r.MaxSize != nil {
		list = append(list, "max-size="+maxSizeText(*r.MaxSize))
	}
	if r.Replicas != nil {
		list = append(list, "replicas="+joined(r.Replicas))
	}
	return list
}

// maxSizeText formats a size limit as --max-size takes it.
func maxSizeText(bytes int64) string {
	if bytes == 0 {
		return "none"
	}
	return plugins.Bytes(bytes).String()
}
