package retained

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Ranges returns a range for each retained snapshot before that of a group's state, ascending.
// Those that lead into the log of the store end with its snapshot.
func (l *Log) Ranges(id core.GroupID, state core.State) (ranges []core.LogRange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := core.LogRange{Last: state.Snapshot.Index, LastTime: state.Snapshot.Time}
	reaches := state.Start.Index // the entries after it lead to end
	for _, p := range slices.Backward(l.groupLocked(id).pieces) {
		if p.base.Index >= state.Snapshot.Index {
			continue
		}
		if p.last.Index < reaches {
			end = core.LogRange{Last: p.last.Index, LastTime: p.lastTime}
		}
		reaches = p.base.Index
		if p.hasBase {
			end.Snapshot, end.FirstTime = p.base, cmp.Or(p.base.Time, p.firstTime)
			ranges = append(ranges, end)
		}
	}
	slices.Reverse(ranges)
	return ranges
}

// Entries is core.Store.Entries for the log of the store and the pieces before it.
func (l *Log) Entries(
	dst []core.Entry, id core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	entries, err := l.config.Store.Entries(dst, id, lo, hi, maxBytes)
	if !errors.Is(err, core.ErrCompacted) {
		return entries, err
	}
	p, ok := l.pieceWith(id, lo)
	if !ok {
		return dst, err
	}
	block, err := l.readBlock(&p, lo)
	if err != nil {
		return dst, err
	}
	block = block[:min(core.Index(len(block)), hi-lo)]
	for i := range block {
		if maxBytes -= block[i].Size(); maxBytes < 0 && i > 0 {
			break
		}
		dst = append(dst, block[i])
	}
	return dst, nil
}

func (l *Log) pieceWith(id core.GroupID, i core.Index) (piece, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range slices.Backward(l.groupLocked(id).pieces) {
		if p.base.Index < i && i <= p.last.Index {
			return *p, true
		}
	}
	return piece{}, false
}

// readBlock returns the entries of a piece from lo to the end of its block.
func (l *Log) readBlock(p *piece, lo core.Index) ([]core.Entry, error) {
	path := l.path(p.name())
	f, err := l.config.FS.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open the retained log: %w", err)
	}
	defer f.Close() // it is only read
	damaged := func(at int64, err error) error {
		return &core.CorruptError{Path: path, Offset: at, Err: fmt.Errorf("%w; this file has only "+
			"past entries, not the current state, so read them from another node or the archive", err)}
	}
	table, err := readAt(f, p.table, p.blocks*rowBytes+sumBytes)
	if err == nil {
		table, err = checked(p.group, 0, table)
	}
	if err != nil {
		return nil, damaged(p.table, err)
	}
	first := func(n int) core.Index { return core.Index(little.Uint64(table[n*rowBytes:])) }
	offset := func(n int) int64 {
		if int64(n) == p.blocks {
			return p.table
		}
		return int64(little.Uint64(table[n*rowBytes+8:]))
	}
	n := max(sort.Search(int(p.blocks), func(n int) bool { return first(n) > lo })-1, 0)
	var entries []core.Entry
	block, err := readAt(f, offset(n), offset(n+1)-offset(n))
	if err == nil {
		entries, err = decodeBlock(p.group, first(n), block)
	}
	if err == nil && lo-first(n) >= core.Index(len(entries)) {
		err = errEntry
	}
	if err != nil {
		return nil, damaged(offset(n), err)
	}
	return entries[lo-first(n):], nil
}

func readAt(f vfs.File, offset, length int64) ([]byte, error) {
	if length < 0 || length > maxBlockBytes {
		return nil, fmt.Errorf("a block has the invalid length %d, limit %d", length, maxBlockBytes)
	}
	buf := make([]byte, length)
	if n, err := f.ReadAt(buf, offset); n < len(buf) {
		return nil, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	return buf, nil
}

// Status returns how far back a group could be replayed without a gap at the last Expire, or nil.
func (l *Log) Status(id core.GroupID) *core.RetainedLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	if g := l.groups[id]; g != nil && g.status != nil {
		return new(*g.status)
	}
	return nil
}

func (l *Log) refreshStatus(id core.GroupID) {
	state, err := l.config.Store.State(id)
	if err != nil {
		return
	}
	s := core.RetainedLog{Index: state.Snapshot.Index, Time: state.Snapshot.Time}
	for _, r := range slices.Backward(l.Ranges(id, state)) {
		if r.Last == state.Snapshot.Index {
			s.Index, s.Time = r.Snapshot.Index, r.FirstTime
		}
	}
	g := l.group(id)
	if s.Time == 0 {
		s.Time = l.timeOfFirst(id, g, state)
	}
	s.Index = max(s.Index, 1)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range g.pieces {
		s.Bytes += p.bytes()
	}
	g.status = &s
	if s.Time == 0 {
		g.status = nil
	}
}

// timeOfFirst returns the first time of a log that the store has from entry 1 on, or zero.
func (l *Log) timeOfFirst(id core.GroupID, g *group, state core.State) int64 {
	l.mu.Lock()
	began := g.began
	l.mu.Unlock()
	if began != 0 || state.Start.Index > 0 || state.Last.Index == 0 {
		return began
	}
	hi := min(state.Last.Index, maxUntimed) + 1
	first, err := l.config.Store.Entries(nil, id, 1, hi, core.MaxLogPage)
	if err != nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	g.began = firstTime(first)
	return g.began
}

// maxUntimed bounds the search for a time. The entries by which a log begins have none.
const maxUntimed = 64

func firstTime(entries []core.Entry) int64 {
	for i := range entries {
		if entries[i].Time != 0 {
			return entries[i].Time
		}
	}
	return 0
}
