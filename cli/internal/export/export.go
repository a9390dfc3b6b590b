// Package export is the command that writes a collection as JSON lines or CSV.
//
// It streams a backup, which is one consistent state, keeps the rows of the collection in a
// temporary file, and writes them once the checksums of the backup are verified.
package export

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/rowfile"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxAttempts bounds the backups that are started because the node has ended the one before.
const maxAttempts = 3

// options are the options of the command.
type options struct {
	connect.Options
	collection string
	file       string // -: standard output
	format     rowfile.Format
	snapshot   string // a backup to read instead of the cluster
	meter      *progress.Meter
}

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "export", Usage: "write a collection as JSON lines or CSV", ArgsUsage: "COLLECTION [FILE]",
		Description: "Writes all rows of a collection from a consistent state that includes every\n" +
			"acknowledged write. Each row is followed by its nested rows. FILE appears only when it\n" +
			"is complete; without FILE, the rows go to standard output. The command reads a backup,\n" +
			"so it needs permission to take one, and space in TMPDIR for the collection.\n\n" +
			"  raft-client export kv kv.csv\n" +
			"  raft-client export orders | jq .value.total\n" +
			"  raft-client export kv monday.jsonl --snapshot monday.snap",
		Flags: append(connect.MachineFlags(), rowfile.FormatFlag("jsonl"), &cli.StringFlag{
			Name: "snapshot", Usage: "read this backup `FILE` instead of the cluster",
		}, &cli.BoolFlag{Name: "force", Usage: "replace an existing file", DisableDefaultText: true}),
		Action: func(c *cli.Context) error {
			file := cmp.Or(c.Args().Get(1), "-")
			err := export(env, c, file)
			if err != nil && file == "-" && !program.IsTerminal(env.Out) {
				// The rows so far would pass for the whole collection.
				_, _ = io.WriteString(env.Out, rowfile.Incomplete) // the first error is reported
			}
			return err
		},
	}
}

func export(env connect.Env, c *cli.Context, file string) error {
	common, err := connect.Parse(env, c, 1, 2)
	if err != nil {
		return err
	}
	o := options{
		Options: common, collection: c.Args().First(), file: file, snapshot: c.String("snapshot"),
		meter: progress.New(env.Err),
	}
	if o.format, err = rowfile.FormatOf(c, o.file); err != nil {
		return err
	}
	if o.format == "" && isOfSpreadsheet(o.file) {
		return exit.Usagef("export cannot write the format that the name %s suggests; name the "+
			"file .csv or .jsonl, or set --format", o.file)
	}
	if o.file == "-" {
		return o.print(c.Context)
	}
	if err := files.CheckOutput(o.file, o.Out, c.Bool("force")); err != nil {
		return err
	}
	return o.Print(o.run(c.Context))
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

func (o options) run(ctx context.Context) (exported, error) {
	defer o.meter.Clear()
	scratch, err := files.NewScratch()
	if err != nil {
		return exported{}, err
	}
	defer scratch.Close()
	c := &collection{name: o.collection, scratch: scratch.File}
	if o.snapshot != "" {
		err = o.load(c)
	} else {
		err = o.fetch(ctx, c)
	}
	if err != nil {
		return exported{}, err
	}
	result := exported{File: o.file, Index: c.index}
	write := func(w io.Writer) error {
		o.meter.Step("exporting", c.count, progress.Rows)
		return rowfile.Write(w, cmp.Or(o.format, rowfile.JSONLines), c.rows, func() error {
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

// load reads the collection from the file of --snapshot.
func (o options) load(c *collection) error {
	var in io.Reader
	name := "standard input"
	switch {
	case o.snapshot == "-" && program.IsTerminal(o.In):
		return exit.Usagef("--snapshot: standard input is a terminal; redirect it from a backup")
	case o.snapshot == "-":
		in = o.Input()
	default:
		file, err := os.Open(o.snapshot)
		if err != nil {
			return fmt.Errorf("--snapshot: %w", err)
		}
		defer file.Close()
		in, name = file, o.snapshot
	}
	o.meter.Step("reading the backup", files.Size(in), progress.Bytes)
	return c.read(io.TeeReader(in, o.meter), name)
}

// fetch reads the collection from the cluster. It starts again if the node ends the backup.
func (o options) fetch(ctx context.Context, c *collection) error {
	s, err := o.Open()
	if err != nil {
		return err
	}
	defer s.Close()
	o.meter.Step("reading the state", 0, progress.Bytes)
	for range maxAttempts {
		if err = o.stream(ctx, s, c); !errors.Is(err, client.ErrBackup) {
			break
		}
		o.meter.Set(0)
	}
	return err
}

// stream reads the collection from one backup. It takes the backup to its end even if it has no
// such collection: the node would keep an abandoned one, and refuse further backups meanwhile.
func (o options) stream(ctx context.Context, s *connect.Session, c *collection) error {
	r, w := io.Pipe()
	read := make(chan error, 1)
	go func() { // ends when w is closed
		err := c.read(r, "the backup")
		_, _ = io.Copy(io.Discard, r) // Backup reports the error
		read <- err
	}()
	atLeast, err := s.Backup(ctx, io.MultiWriter(w, o.meter), false)
	if atLeast != 0 && errors.Is(err, client.ErrUnavailable) && ctx.Err() == nil {
		err = exit.Mark(err, client.ErrBackup) // the node has stopped meanwhile; another may answer
	}
	w.CloseWithError(err)
	if err = cmp.Or(err, <-read); err == nil && c.index < atLeast { // the node was resynced
		return fmt.Errorf("%w: the state went back to entry %d, want at least %d", client.ErrBackup,
			c.index, atLeast)
	}
	return err
}

// collection is a machine that restores only the rows of one collection.
type collection struct {
	core.StateMachine // nil: sessions call only Restore
	name              string
	scratch           *os.File

	index core.Index
	time  int64 // the time of the state, in milliseconds
	rows  rowfile.Rows
	count int64
}

// read reads and verifies a whole backup.
func (c *collection) read(r io.Reader, path string) error {
	body, err := backup.NewReader(r, path)
	if err != nil {
		return err
	}
	if _, err := c.scratch.Seek(0, io.SeekStart); err != nil {
		return err
	}
	meta := body.Meta()
	c.index, c.time = meta.Snapshot.Index, meta.Snapshot.Time/1e6
	err = session.Wrap(c).Restore(body)
	if _, damage := io.Copy(io.Discard, body); damage != nil {
		return damage
	}
	if errors.Is(err, core.ErrCorrupt) {
		return fmt.Errorf("only the state of a script can be exported, and the machine is %q: %s",
			meta.Machine, err.Error())
	}
	return err
}

// Restore implements core.StateMachine.
func (c *collection) Restore(r io.Reader) (err error) {
	c.rows, c.count, err = scripting.SnapshotRows(r, c.name, c.time, c.scratch)
	return err
}
