package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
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
// when the restored cluster adds its own backups to the location. into is backupurl.Want.Into.
func (r Request) Pin(ctx context.Context, into core.History) (Request, error) {
	if !r.IsURL() {
		return r, nil
	}
	a, err := r.locate(ctx, backupurl.Want{Into: into})
	if err == nil {
		r.path = backupurl.OfFile(a.Schedule, a.Name)
	}
	return r, err
}

// Locate is backupurl.Locate for a machine at the moment. The source must be a URL.
func (r Request) Locate(ctx context.Context, m Machine) (backupurl.Located, error) {
	return r.locate(ctx, backupurl.Want{Name: m.Name, History: m.History})
}

// locate refuses the latest state of a history if a later one has a log, and so has writes.
func (r Request) locate(ctx context.Context, w backupurl.Want) (backupurl.Located, error) {
	w.At, w.Before = r.At, r.Before
	a, err := backupurl.Locate(ctx, r.path, w)
	if err != nil || a.IsGiven || !r.IsLatest {
		return a, err
	}
	newest, err := backupurl.ReadMeta(ctx, a.Bucket, a.Name)
	if err != nil {
		return a, err
	}
	later, err := archive.LaterHistory(ctx, a.Bucket, newest.Snapshot.Time)
	if later == 0 {
		return a, err
	}
	return a, exit.Usagef("%s also has the log of history %v, which is later, but has no backup to "+
		"begin with. To restore without its writes, add %s to the URL, and --at latest", a.Bucket, later,
		a.Name)
}

// openArchive returns the log of a machine at the URL of scheduled backups.
func (r Request) openArchive(ctx context.Context, m Machine, o moment.Options) (*Log, error) {
	ctx, cancel := context.WithCancel(ctx) // which ends the reading ahead
	spans, err := r.archivedSpans(ctx, m, o)
	if err != nil {
		cancel()
		return nil, err
	}
	return &Log{Spans: spans, Committed: moment.Last(spans), close: cancel}, nil
}

// archivedSpans returns the spans of openArchive, the newest first.
func (r Request) archivedSpans(
	ctx context.Context, m Machine, o moment.Options,
) (spans []moment.Span, _ error) {
	if o.Warnings != nil {
		ctx = backupurl.WithWarnings(ctx, o.Warnings)
	}
	a, err := r.Locate(ctx, m)
	var c archive.Coverage
	if errors.Is(err, backupurl.ErrNoBackup) && m.Listing != nil && m.History != 0 {
		spans, c, err = r.openUnsaved(ctx, a, m, o, err)
	} else if err == nil {
		spans, c, err = openSaved(ctx, a)
	}
	warn := func(format string, args ...any) {
		if o.Warnings != nil {
			quote.Fprintf(o.Warnings, format+"\n", args...)
		}
	}
	for _, err := range c.Damage {
		warn("warning: %v", err)
	}
	if err != nil {
		return nil, err
	}
	for i := range spans {
		spans[i].IsCut = c.Unreachable != nil
	}
	if r.IsLatest && c.Unreachable != nil {
		return nil, moment.Unreplayable(r.Moment, c.Unreachable, spans)
	}
	if r.AsStored && !c.HasLog {
		return nil, exit.Usagef("%s has backups, but no archived log; the nodes write one unless the "+
			"URL of --backup has log=off", a.Bucket)
	}
	if (r.AsStored || r.NeedsEntries) && c.Unreachable != nil {
		warn("warning: the newest entries are left out: %v", c.Unreachable)
	}
	if r.NeedsEntries && c.Ahead > 0 {
		return r.withoutAhead(spans, c.Spans[c.Ahead], warn), nil
	}
	if err := r.checkCold(a.Bucket, c); err != nil {
		return nil, err
	}
	newest, at := &spans[0], r.At.UnixNano()
	if r.At.IsZero() || at <= newest.Until || !c.HasLog || c.Unreachable != nil || c.Damage != nil {
		return spans, nil
	}
	if ok, err := othersReach(ctx, a.Schedule, newest.Meta, at); !ok {
		return spans, err
	}
	ends := fmt.Sprintf("the archived log in %s ends at %s, before that of other machines",
		a.Bucket, moment.Format(newest.Until))
	if err := r.CheckIdle(ends); err != nil {
		return nil, fmt.Errorf("%w. Covered is %s", err, moment.Covered(spans))
	}
	warn("warning: %s; this one is taken to have been idle", ends)
	newest.Until = at
	return spans, nil
}

// checkCold names the backup that a time needs, if that is in cold storage.
func (r Request) checkCold(bucket archive.Bucket, c archive.Coverage) error {
	if r.At.IsZero() || r.At.UnixNano() >= c.Spans[len(c.Spans)-1].Backup.LogTime {
		return nil
	}
	for _, b := range c.Cold {
		if b.Time.Before(r.At) {
			return exit.Usagef("%v needs %s/%s, but %w; have the store bring it back, and repeat the "+
				"command", r.Moment, bucket, b.Name, archive.ErrCold)
		}
	}
	return nil
}

// withoutAhead removes the backups after the span that has the end of the log. It warns of them,
// unless the request names an earlier entry.
func (r Request) withoutAhead(
	spans []moment.Span, end *archive.Span, warn func(string, ...any),
) []moment.Span {
	n := slices.IndexFunc(spans, func(s moment.Span) bool { return s.Meta.Snapshot.Index <= end.Last })
	if r.Before == 0 || r.Before > end.Last {
		warn("warning: the archived log ends at entry %d of %s, and has not reached the newest backup, "+
			"at entry %d, yet", end.Last, moment.Format(end.LastTime), spans[0].Last)
	}
	return spans[max(n, 0):]
}

// openSaved returns the spans of the branch of a backup, the newest first.
func openSaved(
	ctx context.Context, a backupurl.Located,
) (spans []moment.Span, _ archive.Coverage, _ error) {
	c, err := archive.ReadCoverage(ctx, a.Bucket, a.Name)
	if err != nil {
		return nil, c, err
	}
	reading, until := new(pieces), core.Index(math.MaxUint64)
	for i, s := range c.Spans {
		span, store := logSpan(ctx, s, reading, until)
		span.Body = func() (io.ReadCloser, error) {
			body, err := backupurl.OpenBody(ctx, a.Bucket, s.Backup.Name)
			return watchedBody{body, store}, store.note(err)
		}
		switch span.Meta, err = backupurl.ReadMeta(ctx, a.Bucket, s.Backup.Name); {
		case err == nil:
			spans, until = append(spans, span), s.Backup.Index
		case i == 0 || backupurl.StoreFailure(err) != nil:
			return nil, c, err
		default: // a running node may have pruned it
			c.Damage = append(c.Damage, err)
		}
	}
	return spans, c, nil
}

// pieces reads the entries of the spans of an archive. A span keeps the pieces that it has read
// ahead, so pieces reads from a copy, and keeps only the last one.
type pieces struct {
	of   *archive.Span
	copy archive.Span
}

func (p *pieces) span(s *archive.Span) *archive.Span {
	if p.of != s {
		p.of, p.copy = s, *s
	}
	return &p.copy
}

// logSpan converts a span of the archive, without its base. It takes the digests up to an entry,
// because a newer span has the later ones.
func logSpan(
	ctx context.Context, s *archive.Span, reading *pieces, until core.Index,
) (moment.Span, *outage) {
	store := new(outage)
	span := moment.Span{
		Last: s.Last, Until: s.LastTime, Outage: store.failure,
		Entries: func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
			dst, err := reading.span(s).Entries(ctx, dst, lo, hi)
			return dst, store.note(err)
		},
	}
	for i, sum := range s.Digests {
		if i > until {
			break
		}
		span.Digests = append(span.Digests, moment.Digest{Index: i, Sum: sum})
	}
	return span, store
}

// othersReach reports whether any machine of the same cluster is archived up to a time. If none is,
// nothing suggests that a machine was idle then, and not the archive down. A damaged file shows
// nothing; only a failure of the store is an error.
func othersReach(ctx context.Context, s archive.Schedule, of backup.Meta, at int64) (bool, error) {
	root := backupurl.RootOf(s, of.Name)
	roots, _, failure := archive.Newest(ctx, root.Bucket)
	reaches := func(bucket archive.Bucket, name string) (bool, error) {
		c, err := archive.ReadCoverage(ctx, bucket, name)
		return err == nil && c.Spans[0].LastTime >= at, err
	}
	for _, b := range roots {
		c, err := backupurl.ReadCluster(ctx, root.Bucket, b.Name)
		var ok bool
		if err == nil && c.Owns(of) {
			ok, err = reaches(root.Bucket, b.Name)
		} else {
			c.Machines = nil
		}
		for i := 0; !ok && backupurl.StoreFailure(err) == nil && i < len(c.Machines); i++ {
			var l backupurl.Located
			w := backupurl.Want{Name: c.Machines[i].Name, History: c.Machines[i].History.ID}
			if l, err = backupurl.Locate(ctx, backupurl.OfFile(root, ""), w); err == nil {
				ok, err = reaches(l.Bucket, l.Name)
			}
		}
		if err = backupurl.StoreFailure(err); ok || err != nil {
			return ok, err
		}
	}
	return false, backupurl.StoreFailure(failure)
}

// TimeOf returns the time of an entry of a machine, or zero unless the log goes on from there.
func (r Request) TimeOf(ctx context.Context, m Machine, index core.Index) time.Time {
	log, err := r.Open(ctx, m, moment.Options{})
	if err != nil {
		return time.Time{}
	}
	defer log.Close()
	for _, s := range log.Spans {
		if base := s.Meta.Snapshot; base.Index == index && index < s.Last {
			return time.Unix(0, base.Time)
		}
	}
	if e, err := log.Entry(ctx, index); err == nil {
		return time.Unix(0, e.Time)
	}
	return time.Time{}
}

// GoesOn reports whether an archive has entries of a machine after one, up to a time or the latest.
// For another source it returns false.
func (r Request) GoesOn(ctx context.Context, m Machine, last core.Index) (bool, error) {
	if !r.IsURL() {
		return false, nil
	}
	m.Group = 0
	log, err := r.Open(ctx, m, moment.Options{})
	if err != nil {
		return false, err
	}
	defer log.Close()
	for _, s := range log.Spans {
		next := s.Meta.Snapshot.Time // of the first state of the span after last
		if s.Last <= last {
			continue
		}
		if !r.IsLatest && s.Meta.Snapshot.Index <= last {
			entries, err := s.Entries(nil, last+1, last+2)
			if err != nil {
				return false, err
			}
			return entries[0].Time <= r.At.UnixNano(), nil
		}
		if r.IsLatest || next <= r.At.UnixNano() {
			return true, nil
		}
	}
	return false, nil
}
