package resolve

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// openScheduled lists the machines of the cluster whose backups are at the URL of a request.
func (o opener) openScheduled(ctx context.Context, r source.Request) (*Cluster, error) {
	schedule, name, skipsLog, err := o.locate(ctx, r.Path())
	if err != nil {
		return nil, err
	}
	listed, err := backupurl.ReadCluster(ctx, schedule.Bucket, name)
	if err != nil {
		return nil, err
	}
	if o.OnlyNamed && listed.Meta.Name != "" {
		return nil, exit.Usagef("restore: %s has the backups of machine %s; --all needs "+
			"the URL that the nodes had in --backup", schedule.Bucket, listed.Meta.Name)
	}
	if err := o.describe(ctx, schedule, name, listed); err != nil {
		return nil, err
	}
	c := &Cluster{Doubt: listed.Doubt, URL: backupurl.OfFile(schedule, name)}
	c.Words = quote.Shell(c.URL)
	c.Default = machineOf(listed.Meta, func(ctx context.Context) (*Backup, error) {
		return fetch(ctx, schedule.Bucket, name)
	})
	if dir, ok := schedule.Bucket.(archive.Dir); ok {
		c.Default.Path = filepath.Join(string(dir), name)
	}
	l := lister{o, r, skipsLog, schedule.Bucket, listed.Meta}
	o.warnOfDrop(ctx, l.request, listed.Meta)
	return c, l.addAll(ctx, c, listed.Machines)
}

// locate returns the backup at a URL, or the newest one below it. skipsLog reports that the URL
// names a file, and so excludes the archived log beside it.
func (o opener) locate(
	ctx context.Context, url string,
) (_ archive.Schedule, name string, skipsLog bool, _ error) {
	schedule, name, err := backupurl.Parse(url, os.Getenv)
	switch {
	case err != nil:
		err = exit.Usagef("restore: %w", err)
	case name != "":
		skipsLog, err = backupurl.WarnOfLog(ctx, o.Err, schedule.Bucket)
	default:
		var found backupurl.Located
		if found, err = backupurl.Locate(ctx, url, backupurl.Want{Into: o.Into}); err == nil {
			name = found.Name
			quote.Fprintf(o.Err, "the newest backup is %s/%s\n", schedule.Bucket, name)
		}
	}
	return schedule, name, skipsLog, err
}

// describe prints how the named machines differ from those of the time of a backup.
func (o opener) describe(
	ctx context.Context, s archive.Schedule, name string, c backupurl.Cluster,
) error {
	if o.OnlyNamed {
		quote.Fprintf(o.Err, "the backup of %s is from %s; machines that were created or dropped "+
			"later count only if the nodes have recorded that\n", core.DefaultMachine, clock(c.Meta.Taken))
	}
	if c.Doubt != nil {
		quote.Fprintf(o.Err, "warning: later creations and drops are unknown: %v\n", c.Doubt)
	}
	for _, g := range c.Dropped {
		quote.Fprintf(o.Err, "machine %s was dropped later, and is left out; its backups are in %s\n",
			g.Name, backupurl.OfMachine(s, g.Name))
	}
	if len(c.Machines) == 0 {
		return nil
	}
	err := warnOfNewer(ctx, o.Err, s, name, c)
	if err != nil && backupurl.StoreFailure(err) == nil {
		quote.Fprintf(o.Err, "warning: the machines may be newer than that backup: %v\n", err)
	}
	return backupurl.StoreFailure(err)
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
			cure = fmt.Sprintf("for its state of %s, drop it and run: tidelock machine restore %s %s",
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

func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339) }

// fetch returns a backup in a bucket. Its reader fails if the backup is damaged.
func fetch(ctx context.Context, bucket archive.Bucket, name string) (*Backup, error) {
	r, w := io.Pipe()
	go func() { // ends with the download, or when r is closed
		_, err := archive.Fetch(ctx, bucket, name, w)
		w.CloseWithError(err)
	}()
	return newBackup(r, bucket.String()+"/"+name, 0)
}
