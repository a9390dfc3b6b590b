package source

import (
	"cmp"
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
		return a, exit.Usagef("%w", err)
	}
	a.bucket = a.schedule.Bucket
	if a.name != "" && m.Name == "" {
		return a, nil
	}
	var owner backupurl.Owner // of the file that the URL names
	hasOwner := a.name != "" && m.Group == 0
	if hasOwner {
		if _, owner, err = readOwner(ctx, a.bucket, a.name); err != nil {
			return a, err
		}
	}
	if m.Name != "" {
		a.bucket = backupurl.Folder(a.bucket, m.Name)
	}
	var left []archive.Backup
	var failure error // of the store
	a.name, err = backupurl.NewestAmong(ctx, a.bucket, func(list []archive.Backup) []archive.Backup {
		left = slices.DeleteFunc(list, func(b archive.Backup) bool {
			if failure != nil {
				return false
			}
			meta, err := backupurl.ReadMeta(ctx, a.bucket, b.Name)
			failure = backupurl.StoreFailure(err)
			isOther := m.Group != 0 && meta.Group != m.Group || hasOwner && !owner.HasMade(meta)
			return err == nil && isOther
		})
		if failure == nil && len(left) > 1 && !r.At.IsZero() {
			left, failure = coverers(ctx, a.bucket, left, r.At.UnixNano())
		}
		return left
	})
	if err = cmp.Or(failure, err); err == nil && r.IsLatest && m.Group == 0 && !hasOwner {
		err = checkHistories(ctx, a.bucket, left[0])
	}
	return a, err
}

// readOwner returns the cluster of a backup of the default machine.
func readOwner(
	ctx context.Context, bucket archive.Bucket, name string,
) (c backupurl.Cluster, o backupurl.Owner, err error) {
	if c, err = backupurl.ReadCluster(ctx, bucket, name); err == nil {
		o, err = c.Owner(ctx, bucket)
	}
	return c, o, err
}

// checkHistories returns an error if a later history than that of the newest backup has a log.
func checkHistories(ctx context.Context, bucket archive.Bucket, newest archive.Backup) error {
	later, err := archive.LaterHistory(ctx, bucket, newest.LogTime)
	if later == 0 {
		return err
	}
	return exit.Usagef("%s also has the log of history %v, which is later, but has no backup to "+
		"begin with. To restore without its writes, add %s to the URL, and --at latest", bucket, later,
		newest.Name)
}

// coverers returns the backups whose branches cover a time, or all if none does or that is unknown.
func coverers(
	ctx context.Context, bucket archive.Bucket, list []archive.Backup, at int64,
) (found []archive.Backup, _ error) {
	for _, b := range list {
		c, err := archive.ReadCoverage(ctx, bucket, b.Name)
		if err != nil {
			return list, backupurl.StoreFailure(err)
		}
		if slices.ContainsFunc(c.Spans, func(s *archive.Span) bool {
			return s.Backup.LogTime <= at && at <= s.LastTime
		}) {
			found = append(found, b)
		}
	}
	if found == nil {
		return list, nil
	}
	return found, nil
}

// openArchive returns the spans of a machine at the URL of scheduled backups.
func (r Request) openArchive(
	ctx context.Context, m Machine, o moment.Options,
) (spans []moment.Span, _ error) {
	if o.Warnings != nil {
		ctx = backupurl.WarnOfRetries(ctx, o.Warnings)
	}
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
		if err := backupurl.StoreFailure(err); err != nil {
			return nil, err
		}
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
	newest, at := &spans[0], r.At.UnixNano()
	if r.At.IsZero() || at <= newest.Until || !c.HasLog || c.Unreachable != nil || c.Damage != nil {
		return spans, nil
	}
	if ok, err := a.othersReach(ctx, meta, at); !ok {
		return spans, err
	}
	ends := fmt.Sprintf("the archived log in %s ends at %s, before that of other machines",
		a.bucket, moment.Format(newest.Until))
	if !r.assumesIdle {
		return nil, exit.Usagef("%v is not covered: %s. Either this machine was idle, or its later "+
			"writes were not archived; add --%s to take its last state. Covered is %s", r.Moment, ends,
			assumeIdle, moment.Covered(spans))
	}
	warn("warning: %s; this one is taken to have been idle", ends)
	newest.Until = at
	return spans, nil
}

// spanOf converts a span of the archive.
func (a archived) spanOf(ctx context.Context, s *archive.Span) (moment.Span, error) {
	meta, err := backupurl.ReadMeta(ctx, a.bucket, s.Backup.Name)
	store := new(outage)
	span := moment.Span{
		Meta: meta, Last: s.Last, Until: s.LastTime, Outage: store.failure,
		Body: func() (io.ReadCloser, error) {
			body, err := backupurl.OpenBody(ctx, a.bucket, s.Backup.Name)
			return watchedBody{body, store}, store.note(err)
		},
		Entries: func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
			dst, err := s.Entries(ctx, dst, lo, hi)
			return dst, store.note(err)
		},
	}
	for i, sum := range s.Digests {
		span.Digests = append(span.Digests, moment.Digest{Index: i, Sum: sum})
	}
	return span, err
}

// othersReach reports whether any machine of the same cluster is archived up to a time. If none is,
// nothing suggests that a machine was idle then, and not the archive down. A damaged file shows
// nothing; only a failure of the store is an error.
func (a archived) othersReach(ctx context.Context, of backup.Meta, at int64) (bool, error) {
	root := backupurl.RootOf(a.schedule, of.Name)
	roots, _, failure := archive.Newest(ctx, root)
	reaches := func(bucket archive.Bucket, name string) (bool, error) {
		c, err := archive.ReadCoverage(ctx, bucket, name)
		return err == nil && c.Spans[0].LastTime >= at, err
	}
	for _, b := range roots {
		c, owner, err := readOwner(ctx, root, b.Name)
		var ok bool
		if err == nil && owner.HasMade(of) {
			ok, err = reaches(root, b.Name)
		} else {
			c.Machines = nil
		}
		for i := 0; !ok && backupurl.StoreFailure(err) == nil && i < len(c.Machines); i++ {
			var name string
			folder := backupurl.Folder(root, c.Machines[i].Name)
			if name, err = backupurl.NewestOf(ctx, folder, c.Machines[i]); name != "" {
				ok, err = reaches(folder, name)
			}
		}
		if err = backupurl.StoreFailure(err); ok || err != nil {
			return ok, err
		}
	}
	return false, backupurl.StoreFailure(failure)
}
