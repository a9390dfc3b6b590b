package machine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// clusterBackup is a backup of all machines: a file, or scheduled backups.
type clusterBackup struct {
	history  core.HistoryID // of the cluster that was saved
	machines []machineBackup
	close    func()
}

// machineBackup is a machine other than the default one in a clusterBackup.
type machineBackup struct {
	// Index is zero for scheduled backups, whose newest may change. History is zero if the backup
	// lacks the machine.
	backupset.Machine
	open func(context.Context) (io.ReadCloser, error)
	// goesOn reports whether the state that open returns has entries after one; nil: it is not asked.
	goesOn func(context.Context, core.Index) (bool, error)
}

// openCluster opens the argument of restore --all.
func openCluster(
	ctx context.Context, s program.Streams, path string, at source.Request,
) (clusterBackup, error) {
	if !at.IsZero() {
		return openClusterAt(ctx, s, at)
	}
	if strings.Contains(path, "://") {
		return openScheduled(ctx, s, path)
	}
	file, closeFile, err := openSeekable(s, path)
	if err != nil {
		return clusterBackup{}, err
	}
	set, err := backupset.Open(file, path)
	if err == nil && set == nil {
		err = exit.Usagef("restore: %s was not written by cluster snapshot save --all; for one machine, "+
			"replace --all by its name, and for scheduled backups use their URL", path)
	}
	if err != nil {
		closeFile()
		return clusterBackup{}, err
	}
	return clusterBackup{set.Machines[0].History, backupsIn(set), closeFile}, nil
}

// openSeekable opens a file. It copies standard input and other pipes to a temporary one.
func openSeekable(s program.Streams, path string) (_ *os.File, closeFile func(), _ error) {
	var in io.Reader
	switch {
	case path == "-" && program.IsTerminal(s.In):
		return nil, nil, errTerminal()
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

func errTerminal() error {
	return exit.Usagef("restore: standard input is a terminal; redirect it")
}

// backupsIn returns the machines of a file other than the default one, with those that it lacks.
func backupsIn(set *backupset.Set) (all []machineBackup) {
	for _, m := range set.Machines[1:] {
		all = append(all, machineBackup{Machine: m, open: func(context.Context) (io.ReadCloser, error) {
			_, err := set.Verify(m, io.Discard)
			return io.NopCloser(set.Backup(m)), err
		}})
	}
	for _, lack := range set.Lacks {
		open := func(context.Context) (io.ReadCloser, error) {
			return nil, errors.New("the backup lacks it: " + lack.Reason)
		}
		all = append(all, machineBackup{Machine: backupset.Machine{Name: lack.Name}, open: open})
	}
	return all
}

// openScheduled lists the machines of the cluster whose backups are at a URL.
func openScheduled(ctx context.Context, s program.Streams, url string) (clusterBackup, error) {
	schedule, name, skipsLog, err := locate(ctx, s, url)
	if err != nil {
		return clusterBackup{}, err
	}
	c, err := backupurl.ReadCluster(ctx, schedule.Bucket, name)
	if err != nil {
		return clusterBackup{}, err
	}
	if c.Meta.Name != "" {
		return clusterBackup{}, exit.Usagef("restore: %s has the backups of machine %s; --all needs "+
			"the URL that the nodes had in --backup", schedule.Bucket, c.Meta.Name)
	}
	quote.Fprintf(s.Err, "the backup of %s is from %s; machines that were created or dropped "+
		"later count only if the nodes have recorded that\n", core.DefaultMachine, clock(c.Meta.Taken))
	if c.Doubt != nil {
		quote.Fprintf(s.Err, "warning: later creations and drops are unknown: %v\n", c.Doubt)
	}
	for _, g := range c.Dropped {
		quote.Fprintf(s.Err, "machine %s was dropped later, and is left out; its backups are in %s\n",
			g.Name, backupurl.OfMachine(schedule, g.Name))
	}
	if err := warnOfNewer(ctx, s.Err, schedule, name, c); backupurl.StoreFailure(err) != nil {
		return clusterBackup{}, err
	} else if err != nil {
		quote.Fprintf(s.Err, "warning: the machines may be newer than that backup: %v\n", err)
	}
	b := clusterBackup{history: c.Meta.History.ID, close: func() {}}
	for _, g := range c.Machines {
		m := backupset.Machine{Name: g.Name, History: g.History.ID}
		m.SetReplicas(g)
		open := func(ctx context.Context) (io.ReadCloser, error) {
			if skipsLog {
				return openNewest(ctx, schedule, g)
			}
			return openLatest(ctx, s, schedule, g)
		}
		b.machines = append(b.machines, machineBackup{Machine: m, open: open})
	}
	return b, nil
}

// warnOfNewer names the machines whose newest backup is of a later period than a backup of the
// default machine. Whoever chooses an older file usually wants to undo what came after it.
func warnOfNewer(
	ctx context.Context, w io.Writer, s archive.Schedule, name string, c backupurl.Cluster,
) error {
	before, after, err := around(ctx, s.Bucket, c.Meta.History.ID, time.Unix(0, c.Meta.Taken))
	if err != nil || before.Name != name || after.Name == "" {
		return err
	}
	for _, g := range c.Machines {
		folder := backupurl.Folder(s.Bucket, g.Name)
		earlier, newest, err := around(ctx, folder, g.History.ID, before.Time)
		if err != nil {
			return err
		}
		if newest.Name == "" {
			continue
		}
		cure := "it has no backup that is as old"
		if earlier.Name != "" {
			cure = fmt.Sprintf("for its state of %s, drop it and run: raft-client machine restore %s %s",
				clock(earlier.Time.UnixNano()), g.Name,
				quote.Path(backupurl.OfMachine(s, g.Name+"/"+earlier.Name)))
		}
		quote.Fprintf(w, "warning: machine %s gets its newest backup, of %s, later than %s; %s\n",
			g.Name, clock(newest.Time.UnixNano()), name, cure)
	}
	return nil
}

// around returns two verified backups of a history: the last up to a time, and the newest if that
// is later. Those that do not exist have no name.
func around(
	ctx context.Context, bucket archive.Bucket, history core.HistoryID, t time.Time,
) (before, after archive.Backup, _ error) {
	list, err := archive.List(ctx, bucket)
	for _, b := range list {
		last := &before
		if b.Time.After(t) {
			last = &after
		}
		if b.Verified && b.History == history.String() && b.Time.After(last.Time) {
			*last = b
		}
	}
	return before, after, err
}

// openLatest is openNewest with the archived log of the machine. It may have one although the
// default machine has none.
func openLatest(
	ctx context.Context, s program.Streams, schedule archive.Schedule, g *directory.Group,
) (io.ReadCloser, error) {
	switch hasLog, err := backupurl.HasLog(ctx, backupurl.Folder(schedule.Bucket, g.Name)); {
	case err != nil:
		return nil, err
	case !hasLog:
		return openNewest(ctx, schedule, g)
	}
	r := source.LatestAt(backupurl.OfFile(schedule, ""))
	file, _, err := openMoment(ctx, s, r, source.Machine{Name: g.Name, Group: g.ID})
	return file, err
}

func openNewest(
	ctx context.Context, s archive.Schedule, g *directory.Group,
) (io.ReadCloser, error) {
	folder := backupurl.Folder(s.Bucket, g.Name)
	name, err := backupurl.NewestOf(ctx, folder, g)
	if err == nil && name == "" {
		err = fmt.Errorf("%s has no backup of it; those of an earlier machine of that name do not count",
			folder)
	}
	if err != nil {
		return nil, err
	}
	return fetch(ctx, folder, name), nil
}

func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339) }
