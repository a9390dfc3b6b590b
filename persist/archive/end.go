package archive

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// End is what the names of the files in a bucket say about the end of a history.
type End struct {
	Bucket  Bucket
	History core.HistoryID

	Backup  Backup     // the verified one that was begun last, as in List; no name: there is none
	Index   core.Index // of the last archived entry; zero: there is no log
	LogTime int64      // core.Entry.Time at Index
}

// ReadEnds completes each End that has a Bucket and a History. It reads no file, and of each run of
// a log it lists only the end.
func ReadEnds(ctx context.Context, ends []*End) error {
	return inParallel(len(ends), func(i int) error { return ends[i].read(ctx) })
}

func (e *End) read(ctx context.Context) error {
	list, err := List(ctx, e.Bucket)
	if err != nil {
		return err
	}
	isOwn := func(b Backup) bool { return b.Verified && b.History == e.History.String() }
	if i := slices.IndexFunc(list, isOwn); i >= 0 {
		e.Backup = list[i]
	}
	names, err := namesInLog(ctx, e.Bucket)
	for _, r := range runsIn(names, e.Bucket, e.History) {
		for _, folder := range slices.Backward(r.folders) {
			c, err := r.endIn(ctx, folder)
			if err != nil {
				return err
			}
			if c.end.compare(point{e.Index, e.LogTime}) > 0 {
				e.Index, e.LogTime = c.end.index, c.end.time
			}
			if c.pieces > 0 {
				break
			}
		}
	}
	return err
}
