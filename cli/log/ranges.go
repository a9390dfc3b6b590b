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

// run is the indexes from first to last, both included.
type run struct{ first, last core.Index }

// runsOf joins the ranges that overlap. Each run begins so many entries after its snapshot.
func runsOf(ranges []core.LogRange, after core.Index) (runs []run) {
	for _, r := range ranges {
		if n := len(runs); n > 0 && r.Snapshot.Index <= runs[n-1].last {
			runs[n-1].last = max(runs[n-1].last, r.Last)
		} else {
			runs = append(runs, run{r.Snapshot.Index + after, r.Last})
		}
	}
	return runs
}

func listRuns(runs []run) string {
	texts := make([]string, len(runs))
	for i, r := range runs {
		texts[i] = fmt.Sprintf("%d to %d", r.first, r.last)
	}
	return strings.Join(texts, ", ")
}

// chooseEntries returns the first and the last entry that show prints, which are of one run: that
// of --from or --to, or else the newest.
func chooseEntries(
	o Options, log source.Log, st core.State, retained []core.LogRange,
) (lo, hi core.Index, err error) {
	runs := runsOf(source.Ranges(st, retained, st.Last.Index), 1)
	newest := &runs[len(runs)-1]
	newest.first = min(newest.first, st.Start.Index+1) // the store has some before its snapshot
	named := cmp.Or(o.From, o.To)
	i := slices.IndexFunc(runs, func(r run) bool { return r.first <= named && named <= r.last })
	r := *newest
	if i >= 0 {
		r = runs[i]
	}
	if o.From > 0 && i < 0 || o.To > r.last {
		return 0, 0, exit.Usagef("the log has entries %s; earlier ones are in the snapshot",
			listRuns(runs))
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
