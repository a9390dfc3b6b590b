package archive

import (
	"cmp"
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// ReadLog is ReadCoverage for a history without a backup. It has one span, from where the log
// begins, or none if no entry is archived. Span.Backup has only the index and the time of the entry
// before the first archived one; the caller must find the state after that entry elsewhere.
func ReadLog(ctx context.Context, bucket Bucket, history core.HistoryID) (c Coverage, _ error) {
	chains, incomplete, err := listChains(ctx, bucket, history)
	if err != nil || len(chains) == 0 {
		return c, err
	}
	start := slices.MinFunc(chains, func(a, b chain) int {
		return cmp.Compare(a.start().index, b.start().index)
	}).start()
	base := []Backup{{Index: start.index, LogTime: start.time}}
	c.Spans, c.HasLog = spansOf(base, chains), true
	c.Unreachable = unreachable(c.Spans[0], base, chains, incomplete)
	for _, p := range incomplete {
		c.Damage = append(c.Damage, p.err)
	}
	return c, nil
}
