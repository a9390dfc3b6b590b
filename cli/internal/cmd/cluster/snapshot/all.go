package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxRounds bounds how often the directory is read again for machines that are new.
const maxRounds = 3

// partialSuffix ends the name under which --partial writes a backup that lacks a machine.
const partialSuffix = ".partial"

var (
	errReplaced   = errors.New("it was replaced during the backup")
	errUnrestored = errors.New("it is not restored yet")
	errPartial    = errors.New("the backup is partial")
)

// savedAll is the result for several machines in JSON.
type savedAll struct {
	File     string              `json:"file"`
	Machines []backupset.Machine `json:"machines"`
	Lacks    []backupset.Lack    `json:"lacks,omitempty"`
}

// Text implements connect.Result.
func (r savedAll) Text(w io.Writer) error {
	var bytes int64
	for _, m := range r.Machines {
		bytes += m.Bytes
	}
	outcome, lacks := "OK", ""
	if len(r.Lacks) > 0 {
		outcome, lacks = "PARTIAL", fmt.Sprint(" lacks=", len(r.Lacks))
	}
	_, err := quote.Fprintf(w, "%s file=%s machines=%d%s bytes=%d\n", outcome, r.File, len(r.Machines),
		lacks, bytes)
	return err
}

// collector saves the machines of a cluster, each to a file of its own.
type collector struct {
	options Save
	dir     string
	results map[core.GroupID]collected
	failed  string // the machine whose error collect has returned; empty: the default one
	// listsOthers says that the backup of the default machine lists named ones. Alone it would count
	// as incomplete, also if they were dropped meanwhile.
	listsOthers bool
}

// collected is the backup of a machine, or why there is none.
type collected struct {
	backupset.Machine
	path string
	meta backup.Meta
	err  error
}

// deliverSet writes all machines to o.File or, if that is -, to out, and prints the result. A
// partial backup is an error, and goes beside o.File, which may hold a complete one.
func (o Save) deliverSet(
	m backupset.Manifest, copyTo func(io.Writer, backupset.Machine) error, out io.Writer,
) (err error) {
	write := func(w io.Writer) error { return backupset.Write(w, m, time.Now(), copyTo) }
	var failure error
	if len(m.Lacks) > 0 {
		failure = exit.Reported(errPartial)
	}
	if failure != nil && o.File != "-" {
		quote.Fprintf(o.Err, "%s was not written, because %v\n", o.File, errPartial)
		o.File += partialSuffix
		err = files.CheckOutput(o.File, o.Out, o.Force)
	}
	if o.File == "-" {
		err = write(out)
	} else if err == nil {
		err = files.Replace(o.File, write)
	}
	return cmp.Or(o.Print(savedAll{o.File, m.Machines, m.Lacks}, err), failure)
}

// collect saves the machines that the backup of the default machine lists, and those that have
// appeared by then. It returns the ones that still exist.
func (c *collector) collect(
	ctx context.Context, first backupset.Machine,
) (backupset.Manifest, error) {
	before, err := directoryOf(c.pathOf(first))
	now := before
	c.listsOthers = err == nil && len(before.Machines()) > 0
	isTried := func(g *directory.Group) bool {
		_, ok := c.results[g.ID]
		return ok
	}
	for round := 0; err == nil && round < maxRounds; round++ {
		todo := slices.DeleteFunc(backupset.Ready(now), isTried)
		if len(todo) == 0 {
			break
		}
		for _, g := range todo {
			c.results[g.ID] = c.save(ctx, g.Name, g.History.ID)
			if ctx.Err() != nil {
				return backupset.Manifest{}, ctx.Err()
			}
		}
		if c.options.AnyAge { // the cluster may have no leader to ask
			break
		}
		err = c.options.WithDirectory(func(to *client.Client) (err error) {
			now, err = to.Machines(ctx)
			return err
		})
	}
	if err != nil {
		return backupset.Manifest{}, fmt.Errorf("list the machines: %w", err)
	}
	return c.manifest(first, before, now)
}

// manifest lists the machines that exist now, and reports those that it leaves out.
func (c *collector) manifest(
	first backupset.Machine, before, now *directory.Directory,
) (backupset.Manifest, error) {
	m, warnings := backupset.Manifest{Machines: []backupset.Machine{first}}, c.options.Err
	for _, g := range backupset.Ready(before) {
		if now.Find(g.Name, directory.Ready) == nil {
			quote.Fprintf(warnings, "machine %s was dropped meanwhile, and is left out\n", g.Name)
		}
	}
	var cause error
	var failed []string
	for _, g := range now.Machines() {
		r, isKnown := c.results[g.ID]
		if !isKnown && (g.State == directory.Unrestored || before.Awaited(g.Name) != nil) {
			r.err, isKnown = errUnrestored, true
		}
		switch r.SetReplicas(g); {
		case isKnown && r.err == nil:
			m.Machines = append(m.Machines, r.Machine)
		case !isKnown && before.Find(g.Name, directory.Ready) == nil:
			quote.Fprintf(warnings, "machine %s was created meanwhile, and is left out\n", g.Name)
		default:
			err := cmp.Or(r.err, errReplaced)
			quote.Fprintf(warnings, "machine %s was not saved: %v\n", g.Name, err)
			m.Lacks = append(m.Lacks, backupset.LackOf(g.Name, err))
			cause, failed = cmp.Or(cause, err), append(failed, g.Name)
		}
	}
	if cause != nil && !c.options.partial {
		c.failed = failed[0]
		return m, connect.Summarize(cause, fmt.Sprintf("no file was written, because it would lack %s; "+
			"--partial saves the other machines", datadir.Some(failed)))
	}
	return m, nil
}

// save saves a machine, which must have this history unless that is zero.
func (c *collector) save(ctx context.Context, name string, history core.HistoryID) collected {
	o, m := c.options, backupset.Machine{Name: name, History: history}
	if name != core.DefaultMachine {
		o.Options = o.OfMachine(name)
	}
	path := c.pathOf(m)
	meta, err := o.write(ctx, path)
	if err != nil {
		return collected{err: err}
	}
	if history != 0 && meta.History.ID != history {
		return collected{err: errReplaced}
	}
	info, err := os.Stat(path)
	if err != nil {
		return collected{err: err}
	}
	m.History, m.Index, m.Bytes = meta.History.ID, meta.Snapshot.Index, info.Size()
	return collected{Machine: m, path: path, meta: meta}
}

func (c *collector) pathOf(m backupset.Machine) string {
	if m.Name == core.DefaultMachine {
		return filepath.Join(c.dir, m.Name)
	}
	return filepath.Join(c.dir, m.Name+"."+m.History.String())
}

// move copies the backup of a machine to w, and frees its space.
func (c *collector) move(w io.Writer, m backupset.Machine) error {
	return move(w, c.pathOf(m))
}

func move(w io.Writer, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, file)
	return errors.Join(err, file.Close(), os.Remove(file.Name()))
}

// directoryOf returns the machine directory in a backup.
func directoryOf(path string) (*directory.Directory, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	_, d, err := backupset.ReadDirectory(file, path)
	return d, err
}
