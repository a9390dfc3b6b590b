// Package importer is the command import, which calls a command of the machine for each row of a
// file.
//
// It first surveys the file, to learn how the commands take the values of exported rows. It then
// converts the whole file to calls, in a temporary file, so that a row that cannot be read changes
// nothing. Then it sends one batch after the other, each with a core.CommandKey. Before a batch is
// sent, a checkpoint records it. So a resumed import sends the last batch again under the same key,
// and gets its recorded outcomes if it was carried out.
package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/urfave/cli/v2"
	"golang.org/x/text/encoding/charmap"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// defaultBatch is the default of --batch.
const defaultBatch = 4096

// options are the options of the command.
type options struct {
	connect.Options
	file        string // -: standard input
	format      rowfile.Format
	commands    []string         // NAME or MAP=NAME
	codePage    *charmap.Charmap // nil: UTF-8
	columns     columns
	batch       int    // maximum rows per batch
	checkpoint  string // empty: the import cannot be resumed
	resume      bool
	keepGoing   bool
	allowEmpty  bool
	allowTotals bool
	isDryRun    bool
	unknown     string // for a batch whose key has expired: again or skip
	meter       *progress.Meter
}

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "import", Usage: "call a command for each row of JSON lines or CSV", ArgsUsage: "FILE",
		Description: "Checks the whole file, then calls a command once for each row, in batches. A\n" +
			"field goes to the parameter of the same name; failing that, owner, key and value go to\n" +
			"the first free parameters. If the fields within value name parameters in all rows, each\n" +
			"goes to its own; --rename value=PARAMETER passes the whole value instead. A cell is\n" +
			"text unless the parameter's type or --type says otherwise. If the machine refuses a\n" +
			"row, the import prints its line and stops after that batch. --resume continues an\n" +
			"import that has stopped, and imports no row twice. FILE may be - for standard input.\n" +
			"--timeout applies to each batch.\n\n" +
			"  tidelock import kv.csv\n" +
			"  tidelock import stock.csv --command restock --ignore note\n" +
			"  tidelock import scores.csv --command submit --rename Player=name --type score=number\n" +
			"  tidelock import carts.jsonl --command open --command items=add\n" +
			"  tidelock import kv.csv --resume",
		Flags: slices.Concat(connect.MachineFlags(), flags(), batchFlags()),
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
		&cli.StringSliceFlag{Name: "rename", KeepSpace: true,
			Usage: "pass a field to a parameter of another name, as `FIELD=PARAMETER`; repeatable"},
		&cli.StringSliceFlag{Name: "type", KeepSpace: true,
			Usage: "read a field as number, text or json, as `FIELD=TYPE`; repeatable"},
		rowfile.FormatFlag("from its content"),
		&cli.StringFlag{Name: "encoding", DefaultText: "utf-8",
			Usage: "`ENCODING` of a file without a byte-order mark: " + rowfile.Encodings},
		&cli.BoolFlag{Name: "dry-run", Aliases: []string{"plan"}, DisableDefaultText: true,
			EnvVars: []string{program.PlanVariable},
			Usage:   "check the file and print its warnings, but send nothing"},
		&cli.BoolFlag{Name: "keep-going", DisableDefaultText: true,
			Usage: "print and skip rows that the machine refuses"},
		&cli.BoolFlag{Name: "resume", DisableDefaultText: true, Usage: "continue from the checkpoint"},
	}
}

func batchFlags() []cli.Flag {
	return program.Flags("batches",
		&cli.IntFlag{Name: "batch", Value: defaultBatch,
			Usage: "maximum number of `ROWS` in a log entry"},
		&cli.BoolFlag{Name: "allow-empty", DisableDefaultText: true,
			Usage: "succeed if the input is empty or blank"},
		&cli.BoolFlag{Name: "allow-totals", DisableDefaultText: true,
			Usage: "import the last row of CSV although it looks like a row of totals"},
		&cli.StringFlag{Name: "checkpoint", DefaultText: "FILE" + checkpointSuffix + "; none for a pipe",
			Usage: "`PATH` of the file that records the progress of the import"},
		&cli.StringFlag{Name: "unknown", DefaultText: "stop",
			Usage: "`CHOICE` for a batch whose outcome the cluster has forgotten: again or skip"},
	)
}

func parse(c *cli.Context, common connect.Options) (o options, err error) {
	o = options{
		Options: common, file: c.Args().First(), commands: c.StringSlice("command"),
		isDryRun: c.Bool("dry-run"), batch: c.Int("batch"), checkpoint: c.String("checkpoint"),
		resume: c.Bool("resume"), keepGoing: c.Bool("keep-going"), unknown: c.String("unknown"),
		allowEmpty: c.Bool("allow-empty"), allowTotals: c.Bool("allow-totals"),
		meter: progress.New(common.Err),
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
	if o.codePage, err = rowfile.ParseEncoding(c.String("encoding")); err != nil {
		return o, err
	}
	o.columns, err = parseColumns(c.StringSlice("ignore"), c.StringSlice("rename"),
		c.StringSlice("type"))
	if err != nil {
		return o, err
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
	// AsText has the columns whose numbers or booleans were passed as text, with a warning.
	AsText []string `json:"as_text,omitempty"`
	DryRun bool     `json:"dry_run,omitempty"` // Rows were checked, not sent

	stopped string // how far a failed import got
}

// Text implements connect.Result.
func (r imported) Text(w io.Writer) error {
	if r.DryRun {
		_, err := fmt.Fprintf(w, "OK rows=%d; nothing was sent\n", r.Rows)
		return err
	}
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
		all, _ := errors.AsType[badRows](err)
		err = o.Report(&core.Failure{Code: "bad_row", Message: bad.Error()}, bad.Line)
		all.printFurther(o.Err)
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
	b, err := newBinder(machine, o.commands, o.columns)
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
	if o.isDryRun {
		return imported{Rows: q.left, Expired: b.expired, AsText: b.asText, DryRun: true}, nil
	}
	c, err := o.OpenClient()
	if err != nil {
		return imported{}, err
	}
	defer c.Close()
	r, err := (&sender{options: o, client: c, queue: q, at: at}).run(ctx)
	r.Expired, r.AsText = b.expired, b.asText
	return r, err
}
