package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// hasArchivedLog reports whether a path is a location of scheduled backups with an archived log.
// The command reports an invalid URL itself.
func hasArchivedLog(ctx context.Context, path string) (bool, error) {
	schedule, name, err := backupurl.Parse(path, os.Getenv)
	if err != nil || name != "" {
		return false, nil
	}
	return backupurl.HasLog(ctx, schedule.Bucket)
}

// Pin returns a request for the same state whose URL, if it has one, names a backup. It stays valid
// when the restored cluster adds its own backups to the location.
func (r Request) Pin(ctx context.Context) (Request, error) {
	if !r.IsURL() {
		return r, nil
	}
	a, err := r.locate(ctx, Machine{})
	if err == nil {
		r.path = backupurl.OfFile(a.schedule, a.name)
	}
	return r, err
}

// archived is a backup of a machine, which stands for its branch.
type archived struct {
	schedule archive.Schedule // of the URL
	bucket   archive.Bucket   // has the backups of the machine
	name     string
}

// locate returns the backup that the URL names, or else the newest. Among several histories or
// branches, it takes the only one that covers the time of --at.
func (r Request) locate(ctx context.Context, m Machine) (a archived, err error) {
	if a.schedule, a.name, err = backupurl.Parse(r.path, os.Getenv); err != nil {
		return a, exit.Usagef("restore: %w", err)
	}
	a.bucket = a.schedule.Bucket
	if a.name != "" && m.Name == "" {
		return a, nil
	}
	var cluster backup.Meta // of the file that the URL names
	if a.name != "" && m.Group == 0 {
		if cluster, err = backupurl.ReadMeta(ctx, a.bucket, a.name); err != nil {
			return a, err
		}
	}
	if m.Name != "" {
		a.bucket = backupurl.Folder(a.bucket, m.Name)
	}
	a.name, err = backupurl.NewestAmong(ctx, a.bucket, func(list []archive.Backup) []archive.Backup {
		list = slices.DeleteFunc(list, func(b archive.Backup) bool {
			meta, err := backupurl.ReadMeta(ctx, a.bucket, b.Name)
			return err == nil && (m.Group != 0 && meta.Group != m.Group ||
				cluster.Cluster != 0 && meta.Cluster != cluster.Cluster)
		})
		if len(list) < 2 || r.At.IsZero() {
			return list
		}
		return coverers(ctx, a.bucket, list, r.At.UnixNano())
	})
	return a, err
}

// coverers returns the backups whose branches cover a time, or all if none does or that is unknown.
func coverers(
	ctx context.Context, bucket archive.Bucket, list []archive.Backup, at int64,
) (found []archive.Backup) {
	for _, b := range list {
		c, err := archive.ReadCoverage(ctx, bucket, b.Name)
		if err != nil {
			return list
		}
		if slices.ContainsFunc(c.Spans, func(s *archive.Span) bool {
			return s.Backup.LogTime <= at && at <= s.LastTime
		}) {
			found = append(found, b)
		}
	}
	if found == nil {
		return list
	}
	return found
}

// openArchive returns the spans of a machine at the URL of scheduled backups.
func (r Request) openArchive(
	ctx context.Context, m Machine, o moment.Options,
) (spans []moment.Span, _ error) {
	a, err := r.locate(ctx, m)
	if err != nil {
		return nil, err
	}
	c, err := archive.ReadCoverage(ctx, a.bucket, a.name)
	if err != nil {
		return nil, err
	}
	meta, err := backupurl.ReadMeta(ctx, a.bucket, c.Spans[0].Backup.Name)
	if err != nil {
		return nil, err
	}
	for _, s := range c.Spans {
		span, err := a.spanOf(ctx, s)
		if err != nil { // a running node may have pruned it
			c.Damage = append(c.Damage, err)
			continue
		}
		spans = append(spans, span)
	}
	warn := func(format string, args ...any) {
		if o.Warnings != nil {
			quote.Fprintf(o.Warnings, format+"\n", args...)
		}
	}
	for _, err := range c.Damage {
		warn("warning: %v", err)
	}
	if len(spans) == 0 || spans[0].Meta.Snapshot.Index != meta.Snapshot.Index {
		return nil, errors.Join(c.Damage...)
	}
	if r.IsLatest && c.Unreachable != nil {
		return nil, moment.Unreplayable(r.Moment, c.Unreachable, spans)
	}
	newest := &spans[0]
	if at := r.At.UnixNano(); !r.At.IsZero() && at > newest.Until && c.HasLog &&
		c.Unreachable == nil && c.Damage == nil && a.othersReach(ctx, meta, at) {
		ends := fmt.Sprintf("the archived log in %s ends at %s, before that of other machines",
			a.bucket, moment.Format(newest.Until))
		if !r.assumesIdle {
			return nil, exit.Usagef("%v is not covered: %s. Either this machine was idle, or its later "+
				"writes were not archived; add --%s to take its last state. Covered is %s", r.Moment, ends,
				assumeIdle, moment.Covered(spans))
		}
		warn("warning: %s; this one is taken to have been idle", ends)
		newest.Until = at
	}
	return spans, nil
}

// spanOf converts a span of the archive.
func (a archived) spanOf(ctx context.Context, s *archive.Span) (moment.Span, error) {
	meta, err := backupurl.ReadMeta(ctx, a.bucket, s.Backup.Name)
	span := moment.Span{
		Meta: meta, Last: s.Last, Until: s.LastTime,
		Body: func() (io.ReadCloser, error) {
			return backupurl.OpenBody(ctx, a.bucket, s.Backup.Name)
		},
		Entries: func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
			return s.Entries(ctx, dst, lo, hi)
		},
	}
	for i, sum := range s.Digests {
		span.Digests = append(span.Digests, moment.Digest{Index: i, Sum: sum})
	}
	return span, err
}

// othersReach reports whether any machine of the same cluster is archived up to a time. If none is,
// nothing suggests that a machine was idle then, and not the archive down.
func (a archived) othersReach(ctx context.Context, of backup.Meta, at int64) bool {
	root := backupurl.RootOf(a.schedule, of.Name)
	roots, _, _ := archive.Newest(ctx, root) // what cannot be read shows nothing
	reaches := func(bucket archive.Bucket, name string) bool {
		c, err := archive.ReadCoverage(ctx, bucket, name)
		return err == nil && c.Spans[0].LastTime >= at
	}
	for _, b := range roots {
		c, err := backupurl.ReadCluster(ctx, root, b.Name)
		if err != nil || c.Meta.Cluster != of.Cluster {
			continue
		}
		if reaches(root, b.Name) {
			return true
		}
		for _, g := range c.Machines {
			folder := backupurl.Folder(root, g.Name)
			if name, _ := backupurl.NewestOf(ctx, folder, g); name != "" && reaches(folder, name) {
				return true
			}
		}
	}
	return false
}
