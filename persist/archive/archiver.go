package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// pageBytes bounds one read of the log.
	pageBytes = 512 << 10
	// pieceTime bounds the upload of a piece.
	pieceTime = time.Minute
	// cursorTime is how long a leader appends to a run without listing it again.
	cursorTime = time.Minute
	// runsTime is how long a node lists only the last folder of its run, and not the runs.
	runsTime = 10 * time.Minute
	// maxRunsTried bounds the runs among which a node looks for its own.
	maxRunsTried = 4
	// shortLog is the number of entries up to which the first run begins with the first entry of the
	// log, so that it has the first backup, which may be in progress.
	shortLog = 10_000
)

var errLost = errors.New("this node no longer has the log entries to archive")

// archiver archives the log of one machine. One step runs at a time.
type archiver struct {
	Machine
	bucket   Bucket // has the backups of the machine
	log      *slog.Logger
	progress *progress
	begun    chan<- struct{} // see archivers

	cursor   cursor    // without a run if none can be continued
	listedAt time.Time // when the cursor was read from the bucket; zero: it may be outdated
	runsAt   time.Time // when the runs were listed, in term; zero: they may be outdated
	term     core.Term
	hasRuns  bool // the history had some at runsAt

	lost     core.Index // the last entry that was needed and is gone
	gap      point      // the end of the newest run, if entries after it are gone; else zero
	gapSince time.Time  // when a listing first had that end
}

// step finds the end of the archive, and uploads the entries after it if that is the turn of this
// node, or if isLast is set.
func (a *archiver) step(ctx context.Context, isLast bool) (err error) {
	defer func() {
		if err != nil {
			a.listedAt, a.runsAt = time.Time{}, time.Time{}
		}
	}()
	status, g := a.Status(), a.Log.Group()
	history := historyIDOf(&status)
	if status.History == nil && g.Leader == 0 { // a leader may yet begin one
		return nil
	}
	if !a.trustsCursor(history, &g) {
		isCurrent, err := a.follow(ctx, history, status.Node)
		if err == nil && !isCurrent {
			err = a.locate(ctx, history)
		}
		if err != nil {
			return err
		}
		g = a.Log.Group()
	}
	isFirst := a.cursor.run == nil && g.Role == "leader"
	if g.AppliedIndex == 0 || !isLast && !isFirst && !a.progress.isTurn(status.Node, &g) {
		return nil
	}
	if a.cursor.run == nil {
		if isLast || !a.mayBegin(&g) { // no backup would follow
			return nil
		}
		if a.gap != (point{}) && time.Since(a.gapSince) < a.progress.gapWait(status.Node, &g) {
			return nil
		}
		if err := a.begin(ctx, history, status.Node, &g); err != nil {
			return err
		}
	}
	return a.upload(ctx, status.Node, &g)
}

// trustsCursor reports whether this node has led and written since it recently listed the run.
func (a *archiver) trustsCursor(history core.HistoryID, g *core.GroupStatus) bool {
	return a.cursor.run != nil && a.cursor.run.history == history && g.Role == "leader" &&
		g.Term == a.term && time.Since(a.listedAt) < cursorTime && a.progress.hasWrittenLast()
}

// follow lists only the folder of the cursor, and reports whether that shows what is expected: to
// the leader its own last piece, and to a follower enough new ones that it is not its turn.
func (a *archiver) follow(
	ctx context.Context, history core.HistoryID, self core.NodeID,
) (bool, error) {
	c, g := a.cursor, a.Log.Group()
	if c.run == nil || c.run.history != history || g.Term != a.term || a.gap != (point{}) ||
		time.Since(a.runsAt) >= runsTime {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	found, err := c.run.endIn(ctx, c.folder)
	if err != nil || found.pieces >= folderPieces { // the next folder may have begun
		return false, err
	}
	g = a.Log.Group()
	isLeader := g.Role == "leader"
	if isLeader && (found.end != c.end || !a.progress.hasWrittenLast()) ||
		!isLeader && found.end.index <= c.end.index {
		return false, nil
	}
	if ok, _ := a.continues(found.end, &g); !ok { // locate meets the error too
		return false, nil
	}
	a.cursor, a.listedAt = found, time.Now()
	a.progress.found(found)
	return isLeader || !a.progress.isTurn(self, &g), nil
}

// locate sets the cursor to the end of the newest run that this replica can continue.
func (a *archiver) locate(ctx context.Context, history core.HistoryID) error {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	runs, err := listRuns(ctx, a.bucket, history)
	if err != nil {
		return err
	}
	a.cursor, a.runsAt, a.hasRuns = cursor{}, time.Now(), len(runs) > 0
	var gap point
	for i, r := range runs[:min(len(runs), maxRunsTried)] {
		c, err := r.endIn(ctx, r.folders[len(r.folders)-1])
		if err != nil {
			return err
		}
		g := a.Log.Group()
		ok, err := a.continues(c.end, &g)
		switch {
		case errors.Is(err, errLost) && i == 0:
			gap = c.end
		case err != nil && !errors.Is(err, errLost):
			return err
		}
		if ok {
			a.cursor, a.listedAt, a.term = c, time.Now(), g.Term
			break
		}
	}
	if gap != a.gap {
		a.gap, a.gapSince = gap, time.Now()
	}
	a.progress.found(a.cursor)
	return nil
}

// continues reports whether the replica has the entries after end, or may yet get them. Errors:
// errLost.
func (a *archiver) continues(end point, g *core.GroupStatus) (bool, error) {
	switch {
	case end.isForeignTo(g):
		return false, nil
	case end.index < a.lost:
		return false, errLost
	case end.index > g.AppliedIndex || end.index+1 == g.FirstIndex:
		return true, nil
	}
	own, err := a.pointAt(end.index)
	return own == end, err
}

// read is Log.Entries. Errors: errLost. What precedes the log of the replica may have gaps, and
// nothing repairs it.
func (a *archiver) read(
	dst []core.Entry, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	dst, err := a.Log.Entries(dst, lo, hi, maxBytes)
	if err == nil {
		return dst, nil
	}
	if errors.Is(err, core.ErrCompacted) || lo < a.Log.Group().FirstIndex {
		a.lost, err = max(a.lost, lo), fmt.Errorf("%w: %w", errLost, err)
	}
	return dst, fmt.Errorf("read entry %d: %w", lo, err)
}

func (a *archiver) pointAt(i core.Index) (point, error) {
	entries, err := a.read(nil, i, i+1, 1)
	if err != nil {
		return point{}, err
	}
	return point{i, entries[0].Time}, nil
}

// mayBegin reports whether a run may begin. A replica without a leader may have missed the drop of
// its machine, and must not bring back a folder that the user has deleted.
func (a *archiver) mayBegin(g *core.GroupStatus) bool { return a.hasRuns || g.Leader != 0 }

// begin begins a run. The Scheduler then makes a backup, unless it has one from the origin on.
func (a *archiver) begin(
	ctx context.Context, history core.HistoryID, self core.NodeID, g *core.GroupStatus,
) (err error) {
	ctx, cancel := context.WithTimeout(ctx, pieceTime)
	defer cancel()
	r := &run{machine: a.bucket, history: history, origin: appliedPoint(g)}
	if !a.hasRuns && g.FirstIndex <= g.AppliedIndex && g.AppliedIndex-g.FirstIndex < shortLog {
		if r.origin, err = a.pointAt(g.FirstIndex); err != nil {
			return err
		}
	}
	if err := r.mark(ctx, 0, self); err != nil {
		return err
	}
	if a.hasRuns {
		a.log.Warn("the archived log has a gap, or is of another copy of this cluster; it begins "+
			"again with a new backup", "index", uint64(r.origin.index))
	}
	a.cursor, a.listedAt, a.term = cursor{run: r, end: r.origin}, time.Now(), g.Term
	a.progress.wrote(a.cursor)
	select {
	case a.begun <- struct{}{}:
	default:
	}
	return nil
}

// upload appends the entries that g has applied to the run.
func (a *archiver) upload(ctx context.Context, self core.NodeID, g *core.GroupStatus) error {
	var buf []byte
	var page []core.Entry
	for c := &a.cursor; c.end.index < g.AppliedIndex; {
		w := newPieceWriter(buf, c.run.history, c.end)
		for w.last.index < g.AppliedIndex && len(w.buf) < fullPieceBytes {
			var err error
			if page, err = a.read(page[:0], w.last.index+1, g.AppliedIndex+1, pageBytes); err != nil {
				return err
			}
			for i := range page {
				w.add(&page[i])
			}
		}
		w.node = self
		if w.last.index == g.AppliedIndex && g.Quarantined == nil {
			w.digest = g.Digest
		}
		w.finish()
		if err := c.put(ctx, w); err != nil {
			return err
		}
		a.progress.wrote(*c)
		buf = w.buf
	}
	return nil
}

// put stores a piece at the end of the run. A new folder gets its marker after its first piece, so
// that the last folder has the end.
func (c *cursor) put(ctx context.Context, w *pieceWriter) error {
	ctx, cancel := context.WithTimeout(ctx, pieceTime)
	defer cancel()
	next := cursor{c.run, c.folder, c.pieces + 1, w.last}
	if c.pieces >= folderPieces {
		next.folder, next.pieces = c.folder+1, 1
	}
	folder := c.run.folder(next.folder)
	if err := folder.Put(ctx, w.name(), bytes.NewReader(w.buf)); err != nil {
		if _, isDir := folder.(Dir); isDir { // S3 keeps no part of a file
			_ = folder.Delete(ctx, w.name()) // or pruning does so later
		}
		return fmt.Errorf("write %s/%s: %w", folder, w.name(), err)
	}
	if next.folder != c.folder {
		if err := c.run.mark(ctx, next.folder, w.node); err != nil {
			return err
		}
	}
	*c = next
	return nil
}
