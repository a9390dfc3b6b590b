package backupurl

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// This file finds out until when a generation has written, in any of its machines.

// machines returns the newest list of the machines of g. It is empty if g is a named machine, or if
// the files are damaged.
func (g *generation) machines(ctx context.Context) (_ *directory.Directory, err error) {
	if g.list == nil {
		if g.list, err = readList(ctx, g.bucket, g.ID); err != nil || g.list.Index == 0 {
			g.list, err = g.machinesIn(ctx, g.tips[0].Name)
		}
	}
	return g.list, err
}

// machinesIn is machines for the list in a backup of g.
func (g *generation) machinesIn(ctx context.Context, name string) (*directory.Directory, error) {
	if g.machine != "" {
		return new(directory.Directory), nil
	}
	_, d, err := readDirectory(ctx, g.bucket, name)
	if err != nil {
		return new(directory.Directory), StoreFailure(err)
	}
	return d, nil
}

// part is a machine of a generation.
type part struct {
	name string
	*archive.End
}

// parts returns the machine of g itself, and then its named machines. It only lists their files.
func (g *generation) parts(ctx context.Context) ([]part, error) {
	if g.surveyed != nil {
		return g.surveyed, nil
	}
	d, err := g.machines(ctx)
	if err != nil {
		return nil, err
	}
	ends := []*archive.End{{Bucket: g.bucket, History: g.ID}}
	parts := []part{{cmp.Or(g.machine, core.DefaultMachine), ends[0]}}
	for _, m := range backupset.Ready(d) {
		end := &archive.End{Bucket: Folder(g.bucket, m.Name), History: m.History.ID}
		ends, parts = append(ends, end), append(parts, part{m.Name, end})
	}
	if err := archive.ReadEnds(ctx, ends); err != nil {
		return nil, err
	}
	g.surveyed = parts
	return parts, nil
}

// kept returns the histories of the named machines that g has run. After a recovery, these include
// histories that the ancestor of g lists too.
func (g *generation) kept(ctx context.Context) (map[core.HistoryID]bool, error) {
	first, err := g.machinesIn(ctx, g.oldest.Name)
	last, failure := g.machines(ctx)
	isKept := map[core.HistoryID]bool{}
	for _, m := range slices.Concat(backupset.Ready(first), backupset.Ready(last)) {
		isKept[m.History.ID] = true
	}
	return isKept, cmp.Or(err, failure)
}

// activeAfter returns the name of a machine of g that has made a backup, archived an entry or been
// placed after a time, or "". The machines that went on in another generation do not count.
func (g *generation) activeAfter(
	ctx context.Context, since time.Time, other *generation,
) (string, error) {
	isSince := func(t time.Time) bool { return t.After(since) && time.Until(t) < maxAhead }
	isActive := func(b archive.Backup, logTime int64) bool {
		isLogAhead := time.Unix(0, b.LogTime).Sub(b.Time) > maxAhead
		return isSince(b.Time) || !isLogAhead && isSince(time.Unix(0, logTime))
	}
	for _, tip := range g.tips {
		c, err := archive.ReadCoverage(ctx, g.bucket, tip.Name)
		if err != nil || isActive(tip, c.Spans[0].LastTime) {
			return cmp.Or(g.machine, core.DefaultMachine), err
		}
	}
	parts, err := g.parts(ctx)
	if err != nil {
		return "", err
	}
	var isKept map[core.HistoryID]bool
	for i, m := range backupset.Ready(g.list) {
		p := parts[i+1]
		if isActive(g.tips[0], m.Changed) {
			return p.name, nil
		}
		if !isSince(p.Backup.Time) && !isSince(time.Unix(0, p.LogTime)) {
			continue
		}
		if isKept == nil {
			if isKept, err = other.kept(ctx); err != nil {
				return "", err
			}
		}
		if !isKept[p.History] {
			if b, err := p.newest(ctx); err != nil || isActive(b, p.LogTime) {
				return p.name, err
			}
		}
	}
	return "", nil
}

// newest returns p.Backup with its Index and LogTime, unless it is missing or damaged.
func (p part) newest(ctx context.Context) (archive.Backup, error) {
	b := p.Backup
	if b.Name == "" {
		return b, nil
	}
	meta, err := ReadMeta(ctx, p.Bucket, b.Name)
	b.Index, b.LogTime = meta.Snapshot.Index, meta.Snapshot.Time
	return b, StoreFailure(err)
}

// entriesSince estimates how many entries the machines of g have got after a time, or in all if
// that is zero. It counts from the first backup after the time, in at most maxCompared machines.
func (g *generation) entriesSince(ctx context.Context, since time.Time) (n core.Index, _ error) {
	parts, err := g.parts(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range parts[:min(len(parts), maxCompared)] {
		last, err := p.newest(ctx)
		if err != nil {
			return 0, err
		}
		end, first := max(p.Index, last.Index), archive.Backup{}
		if !since.IsZero() {
			if first, err = p.firstSince(ctx, since); err != nil {
				return 0, err
			}
		}
		if since.IsZero() || first.Index != 0 {
			n += end - min(end, first.Index)
		}
	}
	return n, nil
}

// firstSince returns the first backup of p that was not made before a time. Its Index is zero if
// it is missing or damaged.
func (p part) firstSince(ctx context.Context, since time.Time) (archive.Backup, error) {
	list, err := archive.List(ctx, p.Bucket)
	if err != nil {
		return archive.Backup{}, err
	}
	first := archive.End{Bucket: p.Bucket}
	for _, b := range list {
		if b.Verified && b.History == p.History.String() && !b.Time.Before(since) {
			first.Backup = b
		}
	}
	return part{End: &first}.newest(ctx)
}
