package kv

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// GetOptions are the options of get.
type GetOptions struct {
	connect.Options
	Key string
}

// NewGet returns the command that reads a key of the default machine.
func NewGet(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "get", Usage: "print the value of a key", ArgsUsage: "KEY",
		Description: "Prints the value of a key. If there is no such key, it prints (nil), or null\n" +
			"with --output json, and the exit code is still 0. With --prefix, it prints the key, a\n" +
			"tab and the value for each matching key. With --prefix or --details, the JSON has the\n" +
			"fields key, value, revision and ttl_ms. With --raw, a missing key is an error, and\n" +
			"errors go to standard error.\n\n" +
			"  tidelock get x\n" +
			"  tidelock get logo --raw > logo.png\n" +
			"  tidelock get x --details\n" +
			"  tidelock get --prefix app/\n" +
			"  tidelock get x --read stale --target 3   # from the state of node 3",
		Flags: append(connect.QueryFlags(), &cli.BoolFlag{
			Name: "prefix", Usage: "print all keys that begin with KEY",
		}, &cli.BoolFlag{
			Name: "details", Usage: "also print the revision and the remaining time to live",
		}, &cli.BoolFlag{
			Name: "raw", Usage: "print only the bytes of the value, without a newline",
		}),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			o := GetOptions{common, c.Args().First()}
			if c.Bool("raw") {
				return o.raw(c)
			}
			if !c.Bool("prefix") && !c.Bool("details") {
				return o.Run(c.Context, connect.Query("get", o.Key))
			}
			return entries{o, c.Bool("prefix"), c.Bool("details")}.run(c.Context)
		}),
	})
}

// raw is get with --raw. It does not report errors as JSON, which would be taken for the value.
func (o GetOptions) raw(c *cli.Context) error {
	if c.Bool("prefix") || c.Bool("details") || o.Applied && program.Said(c, "applied") ||
		o.JSON && program.Said(c, "output") {
		return exit.Usagef("--raw excludes --prefix, --details, --applied and --output json")
	}
	s, err := o.Open()
	if err != nil {
		return err
	}
	defer s.Close()
	value, _, err := keyvalue.Session{Session: s}.Do(c.Context, connect.Query("get", o.Key))
	if err != nil {
		return err
	}
	if value == nil {
		return fmt.Errorf("there is no key %.200q", o.Key)
	}
	_, err = io.WriteString(o.Out, program.Data(o.Out, connect.Text(value)))
	return err
}

// entries is get with --prefix or --details.
type entries struct {
	GetOptions
	isPrefix, hasDetails bool
}

func (e entries) run(ctx context.Context) error {
	if e.JSON {
		return printEntries(ctx, e, e.printJSON)
	}
	return printEntries(ctx, e, e.printText)
}

// printEntries decodes each entry into a T, which is nil for a missing key, and prints it.
func printEntries[T any](
	ctx context.Context, e entries, printTo func(io.Writer, T, core.Index) error,
) error {
	return keyvalue.With(e.GetOptions.Options, func(s keyvalue.Session) error {
		out := keyvalue.NewOutput(e.Out)
		print := func(entry T, index core.Index) error { return printTo(out, entry, index) }
		if e.isPrefix {
			return cmp.Or(keyvalue.Each(ctx, s, "list", e.Key, print), out.Flush())
		}
		entry, reply, err := keyvalue.DoFor[T](ctx, s, connect.Query("entry", e.Key))
		if err != nil {
			return err
		}
		return cmp.Or(print(entry, reply.Index), out.Flush())
	})
}

// printJSON prints all fields that the machine has returned.
func (e entries) printJSON(w io.Writer, fields map[string]any, index core.Index) error {
	if fields == nil {
		return connect.PrintValue(w, true, nil)
	}
	if e.Applied {
		fields["index"] = int64(index)
	}
	return connect.PrintValue(w, true, fields)
}

// entry is a result of the query entry.
type entry struct {
	Key      any    `msgpack:"key"`
	Value    any    `msgpack:"value"`
	Revision any    `msgpack:"revision"`
	TTL      *int64 `msgpack:"ttl_ms"` // nil: the key does not expire
}

func (e entries) printText(w io.Writer, found *entry, index core.Index) error {
	if found == nil {
		return connect.PrintValue(w, false, nil)
	}
	line := connect.Text(found.Value)
	if e.isPrefix {
		line = connect.Text(found.Key) + "\t" + line
	}
	if e.hasDetails {
		line += " revision=" + connect.Text(found.Revision)
	}
	if e.hasDetails && found.TTL != nil {
		if ttl, err := time.ParseDuration(fmt.Sprint(*found.TTL, "ms")); err == nil { // it may overflow
			line += " ttl=" + ttl.String()
		}
	}
	if e.Applied {
		line += fmt.Sprint(" index=", index)
	}
	return connect.PrintValue(w, false, line)
}
