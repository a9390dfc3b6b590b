package resolve

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/cli/internal/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// openFile opens a file of any kind, or standard input.
func (o opener) openFile(ctx context.Context, path string) (*Cluster, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	location := (&url.URL{Scheme: "file", Path: filepath.ToSlash(abs)}).String()
	if info, err := os.Stat(path); path != "-" && err == nil && info.IsDir() {
		return nil, exit.Usagef("restore: %s is a directory; for scheduled backups, use %s; for the "+
			"data directory of a stopped node, add --at or --before", path, quote.Shell(location))
	}
	if isScheduled(abs) {
		return o.openScheduled(ctx, location)
	}
	file, closeFile, err := openSeekable(o.Streams, path)
	if err != nil {
		return nil, err
	}
	name := path
	if path == "-" {
		name, abs = "standard input", path
	}
	var c *Cluster
	set, err := backupset.Open(file, name)
	switch {
	case err != nil:
	case set != nil:
		c = clusterIn(set)
		c.Words = quote.Shell(abs)
	case o.OnlyNamed:
		err = exit.Usagef("restore: %s was not written by cluster snapshot save --all; for one machine, "+
			"replace --all by its name, and for scheduled backups use their URL", path)
	default:
		c, err = clusterOfOne(file, name)
	}
	if err != nil {
		closeFile()
		return nil, err
	}
	c.close = closeFile
	return c, nil
}

// isScheduled reports whether a file is a scheduled backup with those of named machines beside it.
func isScheduled(path string) bool {
	_, errSum := os.Stat(path + ".sha256")
	_, errMachines := os.Stat(filepath.Join(filepath.Dir(path), "machines"))
	return errSum == nil && errMachines == nil && filepath.Ext(path) == ".snap"
}

// openSeekable opens a file. It copies standard input and other pipes to a temporary one.
func openSeekable(s program.Streams, path string) (_ *os.File, closeFile func(), _ error) {
	var in io.Reader
	switch {
	case path == "-" && program.IsTerminal(s.In):
		return nil, nil, exit.Usagef("restore: standard input is a terminal; redirect it, and use " +
			"docker run with -i and without -t, docker compose run with -T")
	case path == "-":
		in = s.Input()
	default:
		file, err := os.Open(path)
		if err != nil {
			return nil, nil, exit.Usagef("restore: %w", err)
		}
		if info, err := file.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
			return file, func() { _ = file.Close() }, nil // it is only read
		}
		defer file.Close()
		in = file
	}
	scratch, err := files.NewScratch()
	if err != nil {
		return nil, nil, err
	}
	if _, err := io.Copy(scratch, in); err != nil {
		scratch.Close()
		return nil, nil, fmt.Errorf("copy the backup to a temporary file (see TMPDIR): %w", err)
	}
	return scratch.File, scratch.Close, nil
}

// clusterIn returns the machines of a file of save --all.
func clusterIn(set *backupset.Set) *Cluster {
	var all []Machine
	for _, m := range set.Machines {
		all = append(all, Machine{Machine: m, open: func(context.Context) (*Backup, error) {
			meta, err := set.Verify(m, io.Discard)
			if err != nil {
				return nil, err
			}
			member := io.NopCloser(set.Backup(m))
			return &Backup{Reader: member, Closer: member, Meta: meta, Bytes: m.Bytes}, nil
		}})
	}
	for _, lack := range set.Lacks {
		all = append(all, lacking(lack.Name, lack.Reason))
	}
	return &Cluster{Default: all[0], Machines: all[1:]}
}

// clusterOfOne returns the machine of a file, and the others that it lists, as lacking.
func clusterOfOne(file *os.File, name string) (*Cluster, error) {
	size := files.Size(file)
	meta, d, err := backupset.ReadDirectory(io.NewSectionReader(file, 0, size), name)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Default: machineOf(meta, func(context.Context) (*Backup, error) {
		return newBackup(io.NopCloser(io.NewSectionReader(file, 0, size)), name, size)
	})}
	if c.Default.Bytes = size; file.Name() == name {
		c.Default.Path = name
	}
	for _, g := range backupset.Ready(d) {
		c.Machines = append(c.Machines, lacking(g.Name, "cluster snapshot save has run without --all"))
	}
	return c, nil
}

// machineOf returns the machine that a backup describes.
func machineOf(meta backup.Meta, open func(context.Context) (*Backup, error)) Machine {
	return Machine{open: open, Machine: backupset.Machine{
		Name: cmp.Or(meta.Name, core.DefaultMachine), History: meta.History.ID,
		Index: meta.Snapshot.Index,
	}}
}
