package call

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/past"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// options are the options of the command.
type options struct {
	connect.Options
	collection string // or the query
	isQuery    bool
	args       []string // of the query
	columns    *bool    // nil: for a query, and for a map with a class
	file       string   // -: standard output
	format     rowfile.Format
	snapshot   string // a backup to read instead of the cluster
	named      string // the machine that the command line names; empty: none
	past       past.Request
	meter      *progress.Meter
}

// NewExport returns the command that writes a collection as JSON lines or CSV.
//
// A node sends the rows from one frozen view, and the command writes them as they arrive: see
// export_source.go. A file of --snapshot is a whole backup: see export_backup.go. export_query.go
// exports a query. Package past gives the rows of an earlier moment as a node would send them.
func NewExport(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "export", Usage: "write a collection or a query as JSON lines or CSV",
		ArgsUsage: "NAME [FILE] [ARGS…]",
		Description: "Writes all rows of a collection from a consistent state that includes every\n" +
			"acknowledged write. Each row is followed by its nested rows. FILE appears only when it\n" +
			"is complete; without FILE, the rows go to standard output. The command needs permission\n" +
			"to take a backup. With --query, it writes the list that the query NAME returns for ARGS,\n" +
			"and needs only permission for that query.\n\n" + past.Help +
			"With a pattern, FILE is a directory, which gets a file for each machine that matches.\n\n" +
			"  tidelock export kv kv.csv\n" +
			"  tidelock export --query invoices march.csv 2027-03\n" +
			"  tidelock export orders | jq .value.total\n" +
			"  tidelock export orders today --on-machine 'tenant-*'\n" +
			"  tidelock export orders earlier.jsonl --before 1207\n" +
			"  tidelock export kv monday.jsonl --snapshot monday.tar",
		Flags: slices.Concat(connect.MachineFlags(), []cli.Flag{
			rowfile.FormatFlag("jsonl"),
			&cli.BoolFlag{Name: "query", Usage: "NAME is a query", DisableDefaultText: true},
			&cli.BoolFlag{Name: "columns", Usage: "in CSV, give each field of the values a column",
				DefaultText: "for a query, and for a map with a class"},
			&cli.BoolFlag{Name: "force", Usage: "replace an existing file", DisableDefaultText: true},
		}, past.Flags(), program.Flags("other sources", fleet.ParallelFlag(),
			&cli.StringFlag{Name: "snapshot", Usage: "read this backup `FILE` instead of the cluster"})),
		Action: func(c *cli.Context) error {
			file := cmp.Or(c.Args().Get(1), "-")
			err := export(env, c, file)
			if err != nil && file == "-" && !program.IsTerminal(env.Out) {
				// The rows so far would pass for the whole collection.
				_, _ = io.WriteString(env.Out, rowfile.Incomplete) // the first error is reported
			}
			return err
		},
	})
}

func export(env connect.Env, c *cli.Context, file string) error {
	most := 2
	if c.Bool("query") {
		most = connect.Any
	}
	common, err := connect.Parse(env.TakingPatterns(), c, 1, most)
	if err != nil {
		return err
	}
	o := options{
		Options: common, collection: c.Args().First(), file: file, snapshot: c.String("snapshot"),
		meter: progress.New(env.Err), isQuery: c.Bool("query"),
		args: c.Args().Slice()[min(2, c.NArg()):],
	}
	if c.IsSet("columns") {
		o.columns = new(c.Bool("columns"))
	}
	if program.Said(c, args.OnMachine) {
		o.named = c.String(args.OnMachine)
	}
	if o.past, err = past.Parse(c, env, common); err != nil {
		return err
	}
	if o.format, err = rowfile.FormatOf(c, o.file); err != nil {
		return err
	}
	if err := o.check(); err != nil {
		return err
	}
	parallel, err := fleet.Parallel(c, common, o.past.Parallel(parallelExports))
	if err != nil {
		return err
	}
	if o.Pattern != "" {
		return o.all(c.Context, parallel, c.Bool("force"))
	}
	if o.file == "-" {
		return o.print(c.Context)
	}
	if err := files.CheckOutput(o.file, o.Out, c.Bool("force")); err != nil {
		return err
	}
	return o.Print(o.run(c.Context))
}

// check refuses options that do not go together.
func (o options) check() error {
	switch {
	case o.format == "" && isOfSpreadsheet(o.file):
		return exit.Usagef("export cannot write the format that the name %s suggests; name the "+
			"file .csv or .jsonl, or set --format", o.file)
	case o.isQuery && o.format == "" && o.file != "-" && o.Pattern == "":
		return exit.Usagef("FILE comes before the arguments of the query, and %s ends neither in .csv "+
			"nor in .jsonl; name such a file, or - for standard output", o.file)
	case o.isQuery && o.snapshot != "":
		return exit.Usagef("--query cannot read --snapshot; restore it as a machine, and export that")
	case o.columns != nil && o.format != rowfile.CSV:
		return exit.Usagef("--columns needs CSV; name the file .csv, or add --format csv")
	}
	return nil
}

// isOfSpreadsheet reports whether the name of a file says a format of tables other than CSV.
func isOfSpreadsheet(file string) bool {
	extension := strings.ToLower(filepath.Ext(file))
	return slices.Contains([]string{".tsv", ".tab", ".xls", ".xlsx", ".ods"}, extension)
}

// exported is the result in JSON.
type exported struct {
	File  string     `json:"file"`
	Rows  int64      `json:"rows"`
	Index core.Index `json:"index"` // the applied index of the state

	hasBegun bool // something was written, even if the export has failed
}

// Text implements connect.Result.
func (e exported) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK file=%s rows=%d index=%d\n", e.File, e.Rows, e.Index)
	return err
}

// print writes the rows, and nothing else, to standard output.
func (o options) print(ctx context.Context) error {
	if _, err := o.run(ctx); err != nil {
		o.Out = o.Err
		return o.Report(err, 0)
	}
	return nil
}

// write writes the rows of a source to the file or to standard output.
func (o options) write(ctx context.Context, c source) (_ exported, err error) {
	result := exported{File: o.file, Index: c.Index}
	layout := rowfile.Layout{
		Format: o.format, IsBare: c.isBare, Fields: c.Fields, HasMark: o.file != "-",
		HasColumns: *cmp.Or(o.columns, new(o.isQuery || len(c.Fields) > 0)),
	}
	write := func(w io.Writer) error {
		o.meter.Step("exporting", c.Count, progress.Rows)
		return rowfile.Write(w, layout, c.rows, func() error {
			result.Rows++
			o.meter.Add(1)
			return ctx.Err()
		})
	}
	switch {
	case o.file != "-":
		err = files.Replace(o.file, write)
	case program.IsTerminal(o.Out):
		o.meter.Clear()
		o.meter = nil
		err = write(&terminal{out: o.Out})
	default:
		err = write(o.Out)
	}
	return result, err
}

// terminal escapes control characters. It writes whole lines, so that it splits no character.
type terminal struct {
	out  io.Writer
	rest []byte
}

// Write implements io.Writer.
func (t *terminal) Write(p []byte) (int, error) {
	t.rest = append(t.rest, p...)
	end := bytes.LastIndexByte(t.rest, '\n') + 1
	_, err := io.WriteString(t.out, quote.Lines(string(t.rest[:end])))
	t.rest = t.rest[:copy(t.rest, t.rest[end:])]
	return len(p), err
}
