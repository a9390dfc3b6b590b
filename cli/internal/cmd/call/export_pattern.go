package call

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// parallelExports is the usual number of exports at the same time. A node serves four.
const parallelExports = 4

// all exports the collection of each machine that matches the pattern into a file of its name, in
// the directory o.file.
func (o options) all(ctx context.Context, parallel int, force bool) error {
	dir := o.file
	isFile := slices.Contains([]string{".csv", ".jsonl", ".ndjson", ".json"},
		strings.ToLower(filepath.Ext(dir)))
	if dir == "-" || isFile {
		return exit.Usagef("with a pattern, export needs a directory in place of FILE, and writes a " +
			"file for each machine there; --format chooses their format")
	}
	o.format = cmp.Or(o.format, rowfile.JSONLines)
	fileOf := func(m *fleet.Machine) string { return filepath.Join(dir, m.Name+"."+string(o.format)) }
	work := func(ctx context.Context, m *fleet.Machine, bound connect.Options) error {
		one := o
		one.Options, one.file, one.past, one.meter = bound, fileOf(m), o.past.On(bound), nil
		if err := files.CheckOutput(one.file, o.Out, force); err != nil {
			return err
		}
		result, err := one.run(ctx)
		if err == nil {
			m.State, m.Result = fleet.OK, result
			m.Text = quote.Sprintf("file=%s rows=%d index=%d", result.File, result.Rows, result.Index)
		}
		return err
	}
	return fleet.With(ctx, o.Options, false, func(f *fleet.Fleet) error {
		if err := checkNew(f.Machines, fileOf); err != nil && !force {
			return err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return exit.Mark(err, exit.ErrUsage)
		}
		f.Run(ctx, fleet.Step{What: "exporting", Parallel: parallel, IsOnly: true}, f.Machines, work)
		return nil
	})
}

// checkNew returns an error if the file of any machine exists. An export does not skip such a
// machine, because the file may be of another day or another collection.
func checkNew(machines []*fleet.Machine, fileOf func(*fleet.Machine) string) error {
	var existing []string
	for _, m := range machines {
		if _, err := os.Stat(fileOf(m)); err == nil {
			existing = append(existing, fileOf(m))
		}
	}
	if len(existing) == 0 {
		return nil
	}
	return exit.Usagef("the directory has %d of the %d files already, such as %s, so nothing was "+
		"exported; add --force to export all machines again, or choose another directory",
		len(existing), len(machines), existing[0])
}
