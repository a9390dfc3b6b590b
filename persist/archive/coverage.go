package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Coverage describes the states of a machine that a bucket can restore, on one branch of a history.
type Coverage struct {
	Spans  []*Span // the newest first; not empty
	HasLog bool    // the history has an archived log
	// Ahead is the number of the first spans whose backups the log has not reached yet, as it is
	// uploaded some seconds late. The next span has the end of the log.
	Ahead int

	// Unreachable says why archived entries after the newest span cannot be restored; nil: there
	// are none.
	Unreachable error
	// Damage has an error for each backup that cannot be read and is not in Cold, and for each
	// incomplete piece of the log. The newest piece is incomplete if its writer has crashed.
	Damage []error
	// Cold are the backups in cold storage, the latest first. They have no spans.
	Cold []Backup
}

// Span is a backup and the archived entries that follow it without a gap. It is for one goroutine.
type Span struct {
	Backup   Backup
	Last     core.Index // the last entry, or the index of the backup
	LastTime int64      // core.Entry.Time of Last

	run    *run
	pieces []piece            // the first has the entry after the backup
	reads  map[int]*pieceRead // by position in pieces: the current one, and the next
}

// pieceRead is the result of reading a piece. It is valid once done is closed.
type pieceRead struct {
	done    chan struct{}
	entries []core.Entry
	err     error
}

// ReadCoverage returns the coverage of the branch of a verified backup, as far as listings show it.
// If the history has forked, that branch ends with the log after the backup. ErrNoAnswer is an
// error, and never damage.
func ReadCoverage(ctx context.Context, bucket Bucket, name string) (c Coverage, _ error) {
	list, err := listUsable(ctx, bucket)
	if err != nil {
		return c, err
	}
	i := slices.IndexFunc(list, func(b Backup) bool { return b.Name == name && b.Verified })
	if i < 0 {
		return c, fmt.Errorf("%s has no verified backup %s", bucket, name)
	}
	chosen := list[i]
	list = slices.DeleteFunc(list, func(b Backup) bool { return b.History != chosen.History })
	unreadable := readIndexes(ctx, bucket, list)
	if err := cmp.Or(noAnswerIn(unreadable), unreadable[name]); err != nil {
		return c, err
	}
	var history core.HistoryID
	if err := history.UnmarshalText([]byte(chosen.History)); err != nil {
		return c, err
	}
	chains, incomplete, err := listChains(ctx, bucket, history)
	if err != nil {
		return c, err
	}
	damaged := slices.DeleteFunc(slices.Clone(list), func(b Backup) bool {
		return unreadable[b.Name] == nil
	})
	list = byTime(list)
	tip := list[0]
	if lastFork(list) >= 0 || len(tipsOf(list)) > 1 {
		tip = list[slices.IndexFunc(list, func(b Backup) bool { return b.Name == name })]
	}
	branch, _ := branchOf(list, tip.point())
	c.Spans, c.HasLog = spansOf(branch, chains), len(chains) > 0
	c.Ahead = countAhead(c.Spans, chains)
	c.Unreachable = unreachable(c.Spans[0], list, chains, incomplete)
	for _, b := range damaged {
		if b.isCold {
			c.Cold = append(c.Cold, b)
		} else {
			c.Damage = append(c.Damage, unreadable[b.Name])
		}
		if b.Time.UnixNano() > c.Spans[0].LastTime { // it may have later writes
			c.Unreachable = cmp.Or(c.Unreachable, unreadable[b.Name])
		}
	}
	for _, p := range incomplete {
		c.Damage = append(c.Damage, p.err)
	}
	return c, nil
}

// LaterHistory returns a history without a backup whose archived log ends after a time of the log,
// or zero. Newest does not see it: its cluster or machine has ended before its first backup.
func LaterHistory(ctx context.Context, bucket Bucket, after int64) (core.HistoryID, error) {
	list, err := listUsable(ctx, bucket)
	if err != nil {
		return 0, err
	}
	isKnown := map[string]bool{}
	for _, b := range list {
		isKnown[b.History] = isKnown[b.History] || b.Verified
	}
	names, err := namesInLog(ctx, bucket)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		var history core.HistoryID
		parts := folderName().FindStringSubmatch(name)
		if parts == nil || isKnown[parts[1]] || history.UnmarshalText([]byte(parts[1])) != nil {
			continue
		}
		isKnown[parts[1]] = true
		chains, _, err := listChains(ctx, bucket, history)
		if err != nil {
			return 0, err
		}
		if slices.ContainsFunc(chains, func(c chain) bool { return c.end().time > after }) {
			return history, nil
		}
	}
	return 0, err
}

// spansOf returns a span for each backup of a branch, the newest first. The log after a backup ends
// where the branch leaves it.
func spansOf(branch []Backup, chains []chain) (spans []*Span) {
	var later []point // entries of the branch after the current backup
	for _, b := range branch {
		s := &Span{Backup: b, Last: b.Index, LastTime: b.LogTime}
		spans = append(spans, s)
		if c, ok := longestWith(chains, b.point()); ok {
			s.run, s.pieces = c.run, c.after(b.Index)
			for _, p := range later {
				if c.end().conflicts(p) {
					n := slices.IndexFunc(s.pieces, func(q piece) bool { return !q.last.leadsTo(p) })
					if n >= 0 {
						s.pieces = s.pieces[:n]
					}
				}
			}
			later = append(later, c.run.origin)
		}
		later = append(later, b.point())
		if n := len(s.pieces); n > 0 {
			s.Last, s.LastTime = s.pieces[n-1].last.index, s.pieces[n-1].last.time
		}
	}
	return spans
}

// countAhead returns Coverage.Ahead. If any entry is archived after the end of the newest span with
// a log, those between them are a gap.
func countAhead(spans []*Span, chains []chain) int {
	n := slices.IndexFunc(spans, func(s *Span) bool { return s.run != nil })
	if n <= 0 || spans[n].run.lostEnd != nil {
		return 0
	}
	end := point{spans[n].Last, spans[n].LastTime}
	if slices.ContainsFunc(chains, func(c chain) bool { return c.end().compare(end) > 0 }) {
		return 0
	}
	return n
}

// longestWith returns the chain that has an entry and ends last.
func longestWith(chains []chain, p point) (longest chain, ok bool) {
	for _, c := range chains {
		if c.has(p) && (!ok || c.end().compare(longest.end()) > 0) {
			longest, ok = c, true
		}
	}
	return longest, ok
}

// unreachable returns an error if a chain ends after the newest span, and follows no backup, or if
// an incomplete piece of the same branch ends after that span, or the end of its run is missing.
func unreachable(newest *Span, backups []Backup, chains []chain, incomplete []cutPiece) error {
	end := point{newest.Last, newest.LastTime}
	for _, c := range chains {
		hasBase := slices.ContainsFunc(backups, func(b Backup) bool { return c.has(b.point()) })
		if !hasBase && c.end().compare(end) > 0 {
			return corrupt(folderAt(c.run.machine, logFolder).String(), fmt.Errorf(
				"the log has a gap after entry %d, and no backup leads to its entries %d to %d",
				newest.Last, c.start().index+1, c.end().index))
		}
	}
	for _, p := range incomplete {
		isForeign := slices.ContainsFunc(backups, func(b Backup) bool {
			return b.point().conflicts(end) && b.point().leadsTo(p.prev)
		})
		if !isForeign && end != p.last && end.leadsTo(p.last) {
			return p.err
		}
	}
	if newest.run != nil {
		return newest.run.lostEnd
	}
	return nil
}

// Digests yields the digests that the machine had after some of the entries, ascending.
func (s *Span) Digests(yield func(core.Index, uint64) bool) {
	for _, p := range s.pieces {
		if p.digest != 0 && !yield(p.last.index, p.digest) {
			return
		}
	}
}

// Entries appends at least one of the entries lo … hi-1 to dst, and reads ahead until ctx ends.
// Errors: core.ErrUnavailable, core.ErrCorrupt, and those of the bucket.
func (s *Span) Entries(
	ctx context.Context, dst []core.Entry, lo, hi core.Index,
) ([]core.Entry, error) {
	if lo <= s.Backup.Index || lo >= hi || hi > s.Last+1 {
		return dst, fmt.Errorf("entries %d to %d: %w", lo, hi-1, core.ErrUnavailable)
	}
	k := len(s.pieces) - len(chain{pieces: s.pieces}.after(lo-1))
	read, p := s.read(ctx, k), s.pieces[k]
	if read.err != nil {
		return dst, read.err
	}
	before := s.Backup.point()
	if k > 0 {
		before = s.pieces[k-1].last
	}
	if n := before.index - p.prev.index; before != p.prev &&
		(n == 0 || read.entries[n-1].Time != before.time) {
		return dst, corrupt(s.run.folder(p.folder).String()+"/"+p.name(),
			errors.New("the file and the entries before it come from different copies of the cluster"))
	}
	return append(dst, read.entries[lo-p.prev.index-1:min(hi-1, p.last.index)-p.prev.index]...), nil
}

// read waits for a piece, and begins to read those after it.
func (s *Span) read(ctx context.Context, k int) *pieceRead {
	next := make(map[int]*pieceRead, maxReaders)
	for i := k; i < min(k+maxReaders, len(s.pieces)); i++ {
		if next[i] = s.reads[i]; next[i] != nil {
			continue
		}
		read, r, p := &pieceRead{done: make(chan struct{})}, s.run, s.pieces[i]
		next[i] = read
		go func() { // ends with the download, or with ctx
			defer close(read.done)
			read.entries, read.err = readPiece(ctx, r, p)
		}()
	}
	s.reads = next
	<-next[k].done
	return next[k]
}
