package kv

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// TxnOptions are the options of txn.
type TxnOptions struct {
	connect.Options
	Conditions, Writes any
}

// NewTxn returns the command that makes a transaction of the default machine.
func NewTxn(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "txn", Usage: "write several keys atomically if conditions hold", ArgsUsage: "JSON",
		Description: "Applies all writes if all conditions hold, and prints the revision of the\n" +
			"keys. Otherwise it fails with conflict, and writes nothing. A condition has a key with\n" +
			"a revision or a value, or a lock with a token. A write has the op put or del, a key,\n" +
			"and for put a value and optionally ttl_ms.\n\n" +
			`  tidelock txn '{"conditions": [{"key": "a", "revision": 12}],` + "\n" +
			`    "writes": [{"op": "del", "key": "a"}, {"op": "put", "key": "b", "value": "1"}]}'` + "\n" +
			"  tidelock txn --file move.json",
		Flags: append(connect.CommandFlags(), &cli.StringFlag{
			Name: "file", DefaultText: "none", Usage: "read the JSON from `FILE`; - is standard input",
		}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) (err error) {
			text, path := []byte(c.Args().First()), c.String("file")
			if (path == "") == (c.NArg() == 0) {
				return exit.Usagef("txn: use either JSON or --file")
			}
			if path != "" {
				text, err = keyvalue.ReadFile(env.Streams, path, words.MaxCallText)
			}
			o := TxnOptions{Options: common}
			if errors.Is(err, context.Canceled) {
				return common.Report(err, 0)
			}
			if err == nil {
				err = o.parse(text)
			}
			if err != nil {
				return common.Report(exit.Mark(fmt.Errorf("transaction: %w", err), exit.ErrUsage), 0)
			}
			return runTxn(c.Context, o)
		}),
	})
}

// parse reads conditions and writes. The machine checks what they hold, except for sizes.
func (o *TxnOptions) parse(text []byte) error {
	text, err := plain.Decode(text)
	if err != nil {
		return err
	}
	data, err := jsonvalue.Exact(0).Parse(nil, text)
	if err != nil {
		return err
	}
	parsed, err := value.ToAny(data)
	if err != nil {
		return err
	}
	fields, _ := parsed.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if name != "conditions" && name != "writes" && fields[name] != nil {
			return fmt.Errorf("unknown field %q, want conditions and writes", name)
		}
	}
	if o.Conditions, o.Writes = fields["conditions"], fields["writes"]; o.Writes == nil {
		return exit.Usagef("want an object with the field writes")
	}
	return checkSizes(o.Writes)
}

// checkSizes refuses a value that is too large to store, which the machine would count as a crash.
func checkSizes(writes any) error {
	list, _ := writes.([]any)
	for i, write := range list {
		fields, _ := write.(map[string]any)
		encoded, err := value.FromAny(nil, fields["value"])
		if err == nil && len(encoded) > value.MaxLargeSize { // encoding the call reports an error
			return fmt.Errorf("the value of write %d has %d bytes once encoded, and the limit is %d",
				i+1, len(encoded), value.MaxLargeSize)
		}
	}
	return nil
}

func runTxn(ctx context.Context, o TxnOptions) error {
	return keyvalue.Write(ctx, o.Options, connect.Command("txn", o.Conditions, o.Writes))
}
