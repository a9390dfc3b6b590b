package kv

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// PutOptions are the options of put.
type PutOptions struct {
	connect.Options
	Key, Value string
}

// NewPut returns the command that sets a key of the default machine.
func NewPut(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "put", Aliases: []string{"set"}, Usage: "set a key to a value", ArgsUsage: "KEY VALUE",
		Description: "Sets a key to a string value and prints the index of the command in the log,\n" +
			"which is the new revision of the key. Without --ttl, the key does not expire.\n\n" +
			"  tidelock put x 1\n" +
			"  tidelock put x 2 --target 3   # only through node 3\n" +
			"  tidelock put session/7 ann --ttl 30s\n" +
			"  tidelock put x 3 --if-revision 12\n" +
			"  tidelock put cert --file cert.pem\n\n" +
			"The command opens a session, so it is retried when no answer comes, and applied only\n" +
			"once. If there is still no answer at the timeout, its outcome is unknown.",
		Flags: append(connect.CommandFlags(), &cli.StringFlag{
			Name: "file", DefaultText: "none",
			Usage: "read the value from `FILE`, unchanged; - is standard input",
		}, &cli.DurationFlag{
			Name: "ttl", DefaultText: "never", Usage: "`TIME` after which the key expires",
		}, keyvalue.RevisionFlag()),
		Action: func(c *cli.Context) error {
			arguments := 2
			if c.String("file") != "" {
				arguments = 1
			}
			common, err := connect.Parse(env, c, arguments, 2)
			if err != nil {
				return err
			}
			var ttl time.Duration
			if c.IsSet("ttl") {
				if ttl, err = keyvalue.TTL(c, time.Millisecond); err != nil {
					return err
				}
			}
			value := []byte(c.Args().Get(1))
			if arguments == 1 {
				if c.NArg() == 2 {
					return exit.Usagef("put: use either VALUE or --file")
				}
				value, err = keyvalue.ReadFile(env.Streams, c.String("file"), keyvalue.MaxValueBytes)
				if err != nil {
					return common.Report(err, 0)
				}
			}
			return runPut(c.Context, PutOptions{common, c.Args().Get(0), string(value)}, ttl,
				keyvalue.Revision(c))
		},
	})
}

func runPut(ctx context.Context, o PutOptions, ttl time.Duration, revision *uint64) error {
	if ttl == 0 && revision == nil {
		return o.Run(ctx, connect.Command("put", o.Key, o.Value))
	}
	args := []any{o.Key, o.Value, nil, nil}
	if ttl != 0 {
		args[2] = ttl.Milliseconds()
	}
	if revision != nil {
		args[3] = *revision
	}
	return keyvalue.Write(ctx, o.Options, connect.Command("put_with", args...))
}
