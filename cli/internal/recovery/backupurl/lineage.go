package backupurl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// maxAhead is how far a time in a bucket may be ahead of a clock. A later one says nothing about
// when a cluster has run.
const maxAhead = time.Minute

// errFork is matched by the refusal of generations that have run at the same time.
var errFork = errors.New("a fork")

// generation is a history that has backups in a bucket. A restore or a recovery begins another.
type generation struct {
	core.History
	tips   []archive.Backup // the results of archive.Newest; several if it has gone back in time
	oldest archive.Backup   // of its verified backups, without Index and LogTime
	parent *generation      // the nearest ancestor in the bucket, or nil

	machine string // empty: it is the default machine, and so a cluster
	bucket  archive.Bucket
	urlOf   func(file string) string

	list     *directory.Directory // the result of machines, once that was called
	surveyed []part               // and that of parts
}

// readGenerations groups the results of archive.Newest.
func (l Located) readGenerations(
	ctx context.Context, tips []archive.Backup, w Want,
) (all []*generation, _ error) {
	bucket, urlOf := l.Bucket, func(file string) string { return OfFile(l.Schedule, file) }
	if bucket.String() != l.Schedule.Bucket.String() {
		urlOf = func(file string) string { return OfMachine(l.Schedule, w.Name+"/"+file) }
	}
	list, err := archive.List(ctx, bucket)
	if err != nil {
		return nil, err
	}
	byName := map[string]*generation{}
	for _, tip := range tips {
		if byName[tip.History] == nil {
			meta, err := ReadMeta(ctx, bucket, tip.Name)
			if err != nil {
				return nil, err
			}
			g := &generation{
				History: meta.History, oldest: tip, machine: meta.Name, bucket: bucket, urlOf: urlOf,
			}
			byName[tip.History], all = g, append(all, g)
		}
		byName[tip.History].tips = append(byName[tip.History].tips, tip)
	}
	for _, b := range list {
		if g := byName[b.History]; g != nil && b.Verified && b.Time.Before(g.oldest.Time) {
			g.oldest = b
		}
	}
	slices.SortFunc(all, func(a, b *generation) int { return b.oldest.Time.Compare(a.oldest.Time) })
	// A generation has begun before its descendants, also if its early backups are gone.
	for i := len(all) - 2; i >= 0; i-- {
		for j := len(all) - 1; j > i; j-- {
			if g := all[i]; all[j].DescendsFrom(g.ID) {
				all = slices.Insert(slices.Delete(all, i, i+1), j, g)
				break
			}
		}
	}
	return all, nil
}

// begun returns the generations that have begun by the moment of w, or all if none has.
func (w Want) begun(
	ctx context.Context, bucket archive.Bucket, all []*generation,
) (begun []*generation, _ error) {
	for _, g := range all {
		isLater := w.Before != 0 && g.After != 0 && w.Before-1 <= g.From
		if !w.At.IsZero() {
			meta, err := ReadMeta(ctx, bucket, g.oldest.Name) // a running node may have pruned it
			if err := StoreFailure(err); err != nil {
				return nil, err
			}
			isLater = w.At.Before(g.oldest.Time)
			if err == nil {
				isLater = w.At.UnixNano() < meta.Snapshot.Time
			}
		}
		if !isLater {
			begun = append(begun, g)
		}
	}
	if begun == nil {
		return all, nil
	}
	return begun, nil
}

// find returns the generation of the first of some histories that has one, or nil.
func find(all []*generation, histories ...core.HistoryID) *generation {
	for _, id := range histories {
		i := slices.IndexFunc(all, func(g *generation) bool { return g.ID == id })
		if id != 0 && i >= 0 {
			return all[i]
		}
	}
	return nil
}

// descendant returns the generation that descends from all others, which are sorted by the time at
// which they began, the last first. The error is exit.ErrUsage for a fork or a stranger.
func descendant(
	ctx context.Context, bucket archive.Bucket, all []*generation,
) (*generation, error) {
	for i, g := range all {
		if g.parent = find(all, g.After); g.parent == nil && g.After != 0 && i+1 < len(all) {
			if ok, err := inheritsMachine(ctx, bucket, g, all[i+1]); err != nil {
				return nil, err
			} else if ok {
				g.parent = all[i+1]
			}
		}
	}
	i := slices.IndexFunc(all, func(g *generation) bool { return len(g.line(len(all))) == len(all) })
	if i < 0 {
		return nil, errUnrelated(ctx, bucket, all)
	}
	if err := checkEnded(ctx, bucket, all, all[i]); err != nil {
		return nil, err
	}
	return all[i], nil
}

// successor returns the generation that began last, if each that is not its ancestor is a relative
// that had ended before, as after a restore that was done again. It needs the parents that
// descendant sets. The error is that of descendant.
func successor(ctx context.Context, bucket archive.Bucket, all []*generation) (*generation, error) {
	last := all[0]
	line := last.line(len(all))
	others := slices.DeleteFunc(slices.Clone(all), func(g *generation) bool {
		return slices.Contains(line, g)
	})
	for _, g := range others {
		own := g.line(len(all))
		if line == nil || own == nil || slices.Contains(own, last) || origin(own) != origin(line) {
			return nil, errUnrelated(ctx, bucket, all)
		}
	}
	if err := checkEnded(ctx, bucket, all, last); err != nil {
		return nil, err
	}
	for _, g := range others {
		notify(ctx, "warning: history %v in %s is left out, because it ended before another restore "+
			"or recovery; to take it: %s", g.ID, bucket, g.command(g.tips[0]))
	}
	return last, nil
}

// origin returns the oldest known history of a result of generation.line.
func origin(line []*generation) core.HistoryID {
	first := line[len(line)-1]
	return cmp.Or(first.After, first.ID)
}

// checkEnded refuses a fork: a generation that went on after its place was taken by chosen, or by
// an ancestor of chosen.
func checkEnded(
	ctx context.Context, bucket archive.Bucket, all []*generation, chosen *generation,
) error {
	line, next := chosen.line(len(all)), chosen
	for _, old := range all {
		later := next // of line, the first that began after old
		if k := slices.Index(line, old); k == 0 {
			continue
		} else if k > 0 {
			later, next = line[k-1], old
		}
		if name, err := old.activeAfter(ctx, later.oldest.Time, later); err != nil {
			return err
		} else if name != "" {
			return errChoose(ctx, all, later.oldest.Time, fmt.Errorf("%s has %w: history %v went on "+
				"after %v had begun, in machine %s", bucket, errFork, old.ID, later.ID, name))
		}
	}
	return nil
}

// line returns g and its ancestors, or nil if these are more than limit, as in a cycle.
func (g *generation) line(limit int) (line []*generation) {
	for ; g != nil; g = g.parent {
		if line = append(line, g); len(line) > limit {
			return nil
		}
	}
	return line
}

// inheritsMachine reports whether a cluster has a named machine of an older one, or a descendant of
// that. This relates the two if the backups of the histories between them are gone.
func inheritsMachine(ctx context.Context, bucket archive.Bucket, g, old *generation) (bool, error) {
	if g.After == old.After || g.From <= old.From {
		return false, nil
	}
	earlier, err := ReadCluster(ctx, bucket, old.tips[0].Name)
	if err != nil {
		return false, StoreFailure(err)
	}
	later, err := ReadCluster(ctx, bucket, g.tips[0].Name)
	isOld := map[core.HistoryID]bool{}
	for _, m := range earlier.Machines {
		isOld[m.History.ID] = m.History.ID != 0 && m.State == directory.Ready
	}
	return slices.ContainsFunc(later.Machines, func(m *directory.Group) bool {
		return slices.ContainsFunc(m.Lineage(), func(id core.HistoryID) bool { return isOld[id] })
	}), StoreFailure(err)
}

// coverer returns the only generation that covers a time, unless another continues it or has
// written later; else nil.
func coverer(
	ctx context.Context, bucket archive.Bucket, all []*generation, at time.Time,
) (*generation, error) {
	found, err := coverers(ctx, bucket, tipsOf(all), at)
	if err != nil || len(found) != 1 {
		return nil, err
	}
	i := slices.IndexFunc(all, func(g *generation) bool { return slices.Contains(g.tips, found[0]) })
	for _, g := range all {
		if g.parent == all[i] {
			return nil, nil
		}
		if g != all[i] && g.oldest.Time.Before(at) {
			if name, err := g.activeAfter(ctx, at, all[i]); name != "" || err != nil {
				return nil, err
			}
		}
	}
	return all[i], nil
}

// coverers returns the backups whose branches cover a time, or all if none does or that is unknown.
func coverers(
	ctx context.Context, bucket archive.Bucket, list []archive.Backup, at time.Time,
) (found []archive.Backup, _ error) {
	for _, b := range list {
		c, err := archive.ReadCoverage(ctx, bucket, b.Name)
		if err != nil {
			return list, StoreFailure(err)
		}
		if slices.ContainsFunc(c.Spans, func(s *archive.Span) bool {
			return s.Backup.LogTime <= at.UnixNano() && at.UnixNano() <= s.LastTime
		}) {
			found = append(found, b)
		}
	}
	if found == nil {
		return list, nil
	}
	return found, nil
}

func tipsOf(all []*generation) (tips []archive.Backup) {
	for _, g := range all {
		tips = append(tips, g.tips...)
	}
	return tips
}
