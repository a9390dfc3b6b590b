package kv

import (
	"cmp"
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/core"
)

// KeysOptions are the options of keys.
type KeysOptions struct {
	connect.Options
	Prefix string
}

// NewKeys returns the command that lists the keys of the default machine.
func NewKeys(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "keys", Usage: "list the keys, or those with a prefix", ArgsUsage: "[PREFIX]",
		Description: "Prints one key per line, in order. Keys are read in pages, so their number is\n" +
			"not limited. A key that exists throughout is printed exactly once.\n\n" +
			"  tidelock keys\n" +
			"  tidelock keys app/ --output json",
		Flags: slices.DeleteFunc(connect.QueryFlags(), func(f cli.Flag) bool {
			return f.Names()[0] == "applied"
		}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) error {
			return runKeys(c.Context, KeysOptions{common, c.Args().First()})
		}),
	})
}

func runKeys(ctx context.Context, o KeysOptions) error {
	return keyvalue.With(o.Options, func(s keyvalue.Session) error {
		out := keyvalue.NewOutput(o.Out)
		err := keyvalue.Each(ctx, s, "list_keys", o.Prefix, func(key any, _ core.Index) error {
			return connect.PrintValue(out, o.JSON, key)
		})
		return cmp.Or(err, out.Flush())
	})
}
