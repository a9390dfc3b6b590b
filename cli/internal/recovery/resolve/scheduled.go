package resolve

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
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
	read := backupurl.ReadCluster
	if at, err := replacedAt(ctx, schedule.Bucket, fileOf(r)); err != nil {
		return nil, err
	} else if !at.IsZero() {
		read = backupurl.ReadOwnCluster
	}
	listed, err := read(ctx, schedule.Bucket, name)
	if err != nil {
		return nil, err
	}
	if o.OnlyNamed && listed.Meta.Name != "" {
		return nil, exit.Usagef("restore: %s has the backups of machine %s; --all needs "+
			"the URL that the nodes had in --backup", schedule.Bucket, listed.Meta.Name)
	}
	o.describe(schedule, listed)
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
func (o opener) describe(s archive.Schedule, c backupurl.Cluster) {
	if o.OnlyNamed {
		quote.Fprintf(o.Err, "the backup of %s is from %s; machines that were created or dropped "+
			"later count only if the nodes have recorded that\n", core.DefaultMachine, clock(c.Meta.Taken))
	}
	for _, g := range c.Dropped {
		quote.Fprintf(o.Err, "machine %s was dropped later, and is left out; its backups are in %s\n",
			g.Name, backupurl.OfMachine(s, g.Name))
	}
}

// replacedAt returns the time of a backup if its history has a later one, and otherwise zero.
// Whoever names such a file wants the machines as they were then. Whoever may read only that file
// gets no error.
func replacedAt(ctx context.Context, bucket archive.Bucket, name string) (at time.Time, _ error) {
	if name == "" {
		return at, nil
	}
	list, err := archive.List(ctx, bucket)
	i := slices.IndexFunc(list, func(b archive.Backup) bool { return b.Name == name })
	if i >= 0 && slices.ContainsFunc(list[:i], func(b archive.Backup) bool {
		return b.Verified && b.History == list[i].History
	}) {
		at = list[i].Time
	}
	return at, backupurl.StoreFailure(err)
}

// locateListed is Locate for a request without a moment. If that names a replaced backup, a machine
// is the one that the backup lists, and not a later one of the same name.
func locateListed(
	ctx context.Context, r source.Request, m source.Machine,
) (none backupurl.Located, _ error) {
	s, file, err := backupurl.Parse(r.Path(), os.Getenv)
	if err != nil || m.Name == "" {
		return r.Locate(ctx, m)
	}
	var listed backupurl.Cluster
	at, err := replacedAt(ctx, s.Bucket, file)
	if !at.IsZero() {
		listed, err = backupurl.ReadOwnCluster(ctx, s.Bucket, file)
	}
	if err != nil {
		return none, err
	}
	for _, g := range listed.Machines {
		if g.Name == m.Name {
			m.History = g.History.ID
		}
	}
	return r.Locate(ctx, m)
}

// fetchLocated opens the result of Locate for a request without a moment. If that names a replaced
// backup of the default machine, a named one gets the backup of its history that is nearest to it.
func fetchLocated(ctx context.Context, r source.Request, l backupurl.Located) (*Backup, error) {
	at, err := replacedAt(ctx, l.Schedule.Bucket, fileOf(r))
	var list []archive.Backup
	if err == nil && !at.IsZero() && l.Name != fileOf(r) {
		list, err = archive.List(ctx, l.Bucket)
	}
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(list, func(b archive.Backup) bool { return b.Name == l.Name }); i >= 0 {
		best := list[i]
		for _, b := range list {
			if b.Verified && b.History == best.History && at.Sub(b.Time).Abs() < at.Sub(best.Time).Abs() {
				best = b
			}
		}
		l.Name = best.Name
	}
	return fetch(ctx, l.Bucket, l.Name)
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
