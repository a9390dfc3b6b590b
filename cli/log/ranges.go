package log

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/core"
)

// interval is the indexes from first to last, both included.
type interval struct{ first, last core.Index }

// intervalsOf joins the ranges that overlap. Each begins so many entries after its snapshot.
func intervalsOf(ranges []core.LogRange, after core.Index) (all []interval) {
	for _, r := range ranges {
		if n := len(all); n > 0 && r.Snapshot.Index <= all[n-1].last {
			all[n-1].last = max(all[n-1].last, r.Last)
		} else {
			all = append(all, interval{r.Snapshot.Index + after, r.Last})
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
func chooseEntries(
	o Options, log source.Log, st core.State, retained []core.LogRange,
) (lo, hi core.Index, err error) {
	all := intervalsOf(source.Ranges(st, retained, st.Last.Index), 1)
	newest := &all[len(all)-1]
	newest.first = min(newest.first, st.Start.Index+1) // the store has some before its snapshot
	named := cmp.Or(o.From, o.To)
	i := slices.IndexFunc(all, func(r interval) bool { return r.first <= named && named <= r.last })
	r := *newest
	if i >= 0 {
		r = all[i]
	}
	if o.From > 0 && i < 0 || o.To > r.last {
		return 0, 0, exit.Usagef("the log has entries %s; earlier ones are in the snapshot",
			listIntervals(all))
	}
	lo, hi = max(o.From, r.first), cmp.Or(o.To, r.last)
	if n := core.Index(o.Last); n > 0 && n < hi {
		lo = max(lo, hi-n+1)
	}
	if !o.since.IsZero() && lo <= hi {
		lo, err = firstSince(o, log, lo, hi)
	}
	return lo, hi, err
}

// firstSince returns the first entry from lo to hi that is not before --since, or hi+1.
func firstSince(o Options, log source.Log, lo, hi core.Index) (_ core.Index, err error) {
	var found int64 // the time of the result
	n := sort.Search(int(hi-lo+1), func(n int) bool {
		i := lo + core.Index(n)
		err = cmp.Or(err, each(log, i, i, func(e *core.Entry) error {
			found = e.Time
			return nil
		}))
		return found >= o.since.UnixNano()
	})
	if n == 0 && lo > 1 && err == nil {
		fmt.Fprintf(o.Err, "warning: the log reaches back only to %s\n", moment.Format(found))
	}
	return lo + core.Index(n), err
}
