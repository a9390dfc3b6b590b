package kv

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// DelOptions are the options of del.
type DelOptions struct {
	connect.Options
	Key string
}

// NewDel returns the command that deletes a key of the default machine.
func NewDel(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "del", Usage: "delete a key", ArgsUsage: "KEY",
		Description: "Deletes a key. Prints whether the key existed, and the index of the command\n" +
			"in the log. With --prefix, it deletes any number of keys, 5000 per command, and prints\n" +
			"the count.\n\n" +
			"  tidelock del x\n" +
			"  tidelock del x --if-revision 12\n" +
			"  tidelock del --prefix app/",
		Flags: append(connect.CommandFlags(), &cli.BoolFlag{
			Name: "prefix", Usage: "delete all keys that begin with KEY",
		}, &cli.BoolFlag{
			Name: "all", Usage: "allow the empty prefix, which matches all keys",
		}, keyvalue.RevisionFlag()),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			o := DelOptions{common, c.Args().First()}
			isPrefix, revision := c.Bool("prefix"), keyvalue.Revision(c)
			switch {
			case isPrefix && revision != nil:
				return exit.Usagef("del: use either --prefix or --if-revision")
			case (isPrefix && o.Key == "") != c.Bool("all"):
				return exit.Usagef("del: to delete all keys, use both --prefix '' and --all")
			case isPrefix:
				return deletePrefix(c.Context, o)
			case revision != nil:
				return deleteIf(c.Context, o, *revision)
			}
			return o.Run(c.Context, connect.Command("del", o.Key))
		}),
	})
}

func deleteIf(ctx context.Context, o DelOptions, revision uint64) error {
	return keyvalue.With(o.Options, func(s keyvalue.Session) error {
		had, reply, err := s.Do(ctx, connect.Command("del_if", o.Key, revision))
		if err != nil {
			return err
		}
		return o.PrintOutcome(had, reply)
	})
}

// deletion is the result of the command del_prefix.
type deletion struct {
	Deleted *int64 `msgpack:"deleted"`
	HasMore bool   `msgpack:"more"`
}

func deletePrefix(ctx context.Context, o DelOptions) error {
	return keyvalue.With(o.Options, func(s keyvalue.Session) error {
		for total := int64(0); ; {
			result, reply, err := keyvalue.DoFor[deletion](ctx, s, connect.Command("del_prefix", o.Key))
			if err != nil {
				if total > 0 {
					fmt.Fprintf(o.Err, "%d keys were deleted before the error\n", total)
				}
				return err
			}
			if result.Deleted == nil {
				return keyvalue.Unexpected("del_prefix", reply)
			}
			total += *result.Deleted
			if !result.HasMore {
				return keyvalue.Print(o.Options, "deleted", total, reply)
			}
		}
	})
}
