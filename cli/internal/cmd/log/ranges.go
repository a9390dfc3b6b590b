package log

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// interval is the indexes from first to last, both included.
type interval struct{ first, last core.Index }

// intervalsOf joins the spans that overlap, ascending. Each begins so many entries after its
// snapshot.
func intervalsOf(spans []moment.Span, after core.Index) (all []interval) {
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b moment.Span) int {
		return cmp.Compare(a.Meta.Snapshot.Index, b.Meta.Snapshot.Index)
	}) {
		if n, base := len(all), s.Meta.Snapshot.Index; n > 0 && base <= all[n-1].last {
			all[n-1].last = max(all[n-1].last, s.Last)
		} else {
			all = append(all, interval{base + after, s.Last})
		}
	}
	return all
}

func listIntervals(all []interval) string {
	texts := make([]string, len(all))
	for i, r := range all {
		texts[i] = fmt.Sprintf("%d to %d", r.first, r.last)
	}
	return strings.Join(texts, ", ")
}

// chooseEntries returns the first and the last entry that show prints, which are of one interval:
// that of --from or --to, or else the newest.
func chooseEntries(ctx context.Context, o Options, log *source.Log) (lo, hi core.Index, err error) {
	all := intervalsOf(log.Spans, 1)
	newest := &all[len(all)-1]
	newest.first = min(newest.first, log.First()) // the store has some before its snapshot
	named := cmp.Or(o.From, o.To)
	i := slices.IndexFunc(all, func(r interval) bool { return r.first <= named && named <= r.last })
	r := *newest
	if i >= 0 {
		r = all[i]
	}
	if o.From > 0 && i < 0 || o.To > r.last {
		advice := ""
		if named < newest.first {
			advice = o.again.inArchive(log)
		}
		return 0, 0, exit.Usagef("the log has entries %s; earlier ones are in the snapshot%s",
			listIntervals(all), advice)
	}
	if i < 0 && o.To > 0 {
		quote.Fprintf(o.Err, "warning: the log has entries %s%s\n", listIntervals(all),
			o.again.inArchive(log))
	}
	lo, hi = max(o.From, r.first), cmp.Or(o.To, r.last)
	if n := core.Index(o.Last); n > 0 && n < hi {
		lo = max(lo, hi-n+1)
	}
	if !o.since.IsZero() && lo <= hi {
		lo, err = firstSince(ctx, o, log, lo, hi)
	}
	return lo, hi, err
}

// firstSince returns the first entry from lo to hi that is not before --since, or hi+1.
func firstSince(
	ctx context.Context, o Options, log *source.Log, lo, hi core.Index,
) (_ core.Index, err error) {
	var found int64 // the time of the result
	n := sort.Search(int(hi-lo+1), func(n int) bool {
		e, failure := log.Entry(ctx, lo+core.Index(n))
		found, err = e.Time, cmp.Or(err, failure)
		return found >= o.since.UnixNano()
	})
	if n == 0 && lo > 1 && err == nil {
		quote.Fprintf(o.Err, "warning: the log reaches back only to %s%s\n", moment.Format(found),
			o.again.inArchive(log))
	}
	return lo + core.Index(n), err
}
