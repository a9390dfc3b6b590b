package resolve

import (
	"cmp"
	"context"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// openFile opens a file of any kind, or standard input.
func (o opener) openFile(ctx context.Context, path string) (*Cluster, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); path != "-" && err == nil && info.IsDir() {
		return nil, exit.Usagef("restore: %s is a directory; for scheduled backups, use %s; for the "+
			"data directory of a stopped node, add --at or --before", path, quote.Shell(fileURL(abs)))
	}
	in, err := openInput(o.Streams, path)
	if err != nil {
		return nil, err
	}
	if o.OnlyNamed && !in.isSet() {
		_ = in.Close() // it was only read
		return nil, exit.Usagef("restore: %s has only one machine; replace --all by a name for it, or "+
			"use the URL of scheduled backups", path)
	}
	file, closeFile, err := in.seekable()
	if err != nil {
		return nil, err
	}
	name := in.name
	if path == "-" {
		abs = path
	}
	var c *Cluster
	set, err := backupset.Open(file, name)
	switch {
	case err != nil:
	case set != nil:
		c = clusterIn(set)
		c.Words = quote.Shell(abs)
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

// urlOf returns the URL of an argument that names scheduled backups, and else nothing.
func urlOf(path string) string {
	if strings.Contains(path, "://") {
		return path
	}
	if abs, err := filepath.Abs(path); err == nil && isScheduled(abs) {
		return fileURL(abs)
	}
	return ""
}

func fileURL(abs string) string {
	return (&url.URL{Scheme: "file", Path: filepath.ToSlash(abs)}).String()
}

// isScheduled reports whether a file is a scheduled backup with those of named machines beside it.
func isScheduled(path string) bool {
	_, errSum := os.Stat(path + ".sha256")
	_, errMachines := os.Stat(filepath.Join(filepath.Dir(path), "machines"))
	return errSum == nil && errMachines == nil && filepath.Ext(path) == ".snap"
}

// clusterIn returns the machines of a file of package backupset.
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
		return nil, nodedir.Damaged(err, name)
	}
	c := &Cluster{Default: machineOf(meta, func(context.Context) (*Backup, error) {
		return newBackup(io.NopCloser(io.NewSectionReader(file, 0, size)), name, size)
	})}
	c.Default.Bytes = size
	if file.Name() == name {
		c.Default.Path = name
	}
	for _, g := range d.Machines() {
		c.Machines = append(c.Machines, lacking(g.Name, "the file has only one machine"))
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
