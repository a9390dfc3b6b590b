// Package importer is the command import, which calls a command of the machine for each row of a
// file.
//
// It first converts the whole file to calls, in a temporary file, so that a row that cannot be read
// changes nothing. Then it sends one batch after the other, each with a core.CommandKey. Before a
// batch is sent, a checkpoint records it. So a resumed import sends the last batch again under the
// same key, and gets its recorded outcomes if it was carried out.
package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/rowfile"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// defaultBatch is the default of --batch.
const defaultBatch = 4096

// options are the options of the command.
type options struct {
	connect.Options
	file       string // -: standard input
	format     rowfile.Format
	commands   []string // NAME or MAP=NAME
	ignored    []string // ignored fields
	batch      int      // maximum rows per batch
	checkpoint string   // empty: the import cannot be resumed
	resume     bool
	keepGoing  bool
	allowEmpty bool
	unknown    string // for a batch whose key has expired: again or skip
	meter      *progress.Meter
}

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "import", Usage: "call a command for each row of JSON lines or CSV", ArgsUsage: "FILE",
		Description: "Checks the whole file, then calls a command once for each row, in batches. A\n" +
			"field goes to the parameter of the same name; failing that, owner, key and value go to\n" +
			"the first free parameters. If the machine refuses a row, the import prints its line\n" +
			"and stops after that batch. --resume continues an import that has stopped, and imports\n" +
			"no row twice. FILE may be - for standard input. --timeout applies to each batch.\n\n" +
			"  raft-client import kv.csv\n" +
			"  raft-client import stock.csv --command restock --ignore note\n" +
			"  raft-client import carts.jsonl --command open --command items=add\n" +
			"  raft-client import kv.csv --resume",
		Flags: append(connect.MachineFlags(), flags()...),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			o, err := parse(c, common)
			if err != nil {
				return err
			}
			result, err := o.run(c.Context)
			return o.report(result, err)
		}),
	}
}

func flags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "command", DefaultText: defaultCommand,
			Usage: "`NAME` of the command; MAP=NAME for the rows of a map within rows; repeatable"},
		&cli.StringSliceFlag{Name: "ignore", Usage: "ignore this `FIELD`; repeatable"},
		rowfile.FormatFlag("from its content"),
		&cli.IntFlag{Name: "batch", Value: defaultBatch,
			Usage: "maximum number of `ROWS` in a log entry"},
		&cli.BoolFlag{Name: "keep-going", DisableDefaultText: true,
			Usage: "print and skip rows that the machine refuses"},
		&cli.BoolFlag{Name: "allow-empty", DisableDefaultText: true,
			Usage: "succeed if the input is empty or blank"},
		&cli.BoolFlag{Name: "resume", DisableDefaultText: true, Usage: "continue from the checkpoint"},
		&cli.StringFlag{Name: "checkpoint", DefaultText: "FILE" + checkpointSuffix + "; none for a pipe",
			Usage: "`PATH` of the file that records the progress of the import"},
		&cli.StringFlag{Name: "unknown", DefaultText: "stop",
			Usage: "`CHOICE` for a batch whose outcome the cluster has forgotten: again or skip"},
	}
}

func parse(c *cli.Context, common connect.Options) (o options, err error) {
	o = options{
		Options: common, file: c.Args().First(), commands: c.StringSlice("command"),
		ignored: c.StringSlice("ignore"), batch: c.Int("batch"), checkpoint: c.String("checkpoint"),
		resume: c.Bool("resume"), keepGoing: c.Bool("keep-going"), unknown: c.String("unknown"),
		allowEmpty: c.Bool("allow-empty"), meter: progress.New(common.Err),
	}
	if o.file != "-" {
		info, err := os.Stat(o.file)
		switch {
		case err != nil:
			return o, exit.Mark(err, exit.ErrUsage)
		case info.IsDir():
			return o, exit.Usagef("%s is a directory", o.file)
		case info.Mode().IsRegular():
			o.checkpoint = cmp.Or(o.checkpoint, o.file+checkpointSuffix)
		}
	}
	switch {
	case o.batch < 1 || o.batch > batch.MaxItems:
		return o, exit.Usagef("--batch must be from 1 to %d, got %d", batch.MaxItems, o.batch)
	case o.unknown != "" && o.unknown != "again" && o.unknown != "skip":
		return o, exit.Usagef("--unknown must be again or skip, got %q", o.unknown)
	case o.resume && o.checkpoint == "":
		return o, exit.Usagef("--resume of a pipe needs the --checkpoint of the first attempt")
	}
	o.format, err = rowfile.FormatOf(c, o.file)
	return o, err
}

// imported is the result in JSON.
type imported struct {
	Rows    int64      `json:"rows"`              // including the rows of earlier attempts
	Refused int64      `json:"refused,omitempty"` // refused and skipped
	Expired int64      `json:"expired,omitempty"` // expired rows, by the clock of this process
	Index   core.Index `json:"index,omitempty"`   // the index of the last batch

	stopped string // how far a failed import got
}

// Text implements connect.Result.
func (r imported) Text(w io.Writer) error {
	expired := ""
	if r.Expired > 0 {
		expired = fmt.Sprint(" expired=", r.Expired)
	}
	_, err := fmt.Fprintf(w, "OK rows=%d%s index=%d\n", r.Rows, expired, r.Index)
	return err
}

// report prints the end of an import.
func (o options) report(r imported, err error) error {
	o.meter.Clear()
	if err == nil && r.Refused > 0 {
		err = &core.Failure{Code: "rows_refused",
			Message: fmt.Sprintf("rows imported: %d; refused and left out: %d", r.Rows, r.Refused)}
	}
	if bad, ok := errors.AsType[*rowfile.LineError](err); ok {
		err = o.Report(&core.Failure{Code: "bad_row", Message: bad.Error()}, bad.Line)
		fmt.Fprintln(o.Err, "the input has a bad row, so nothing was sent")
		return err
	}
	if !exit.IsReported(err) && !errors.Is(err, exit.ErrUsage) {
		err = o.Print(r, err)
	}
	if r.stopped != "" {
		fmt.Fprintln(o.Err, quote.Terminal(r.stopped))
	}
	return err
}

func (o options) run(ctx context.Context) (imported, error) {
	unlock, err := o.lock()
	if err != nil {
		return imported{}, err
	}
	defer unlock()
	at, err := o.load()
	if err != nil {
		return imported{}, err
	}
	// This query waits for nodes that are starting. begin asks for a status, which does not wait.
	machine, err := describe.Fetch(ctx, o.Options)
	if err != nil {
		return imported{}, err
	}
	if at, err = o.begin(ctx, at); err != nil {
		return imported{}, err
	}
	b, err := newBinder(machine, o.commands, o.ignored)
	if err != nil {
		return imported{}, err
	}
	scratch, err := files.NewScratch()
	if err != nil {
		return imported{}, err
	}
	defer scratch.Close()
	q, err := o.prepare(ctx, b, at, scratch.File)
	if err != nil {
		return imported{}, err
	}
	c, err := o.OpenClient()
	if err != nil {
		return imported{}, err
	}
	defer c.Close()
	r, err := (&sender{options: o, client: c, queue: q, at: at}).run(ctx)
	r.Expired = b.expired
	return r, err
}
