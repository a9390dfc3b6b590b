package retained

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	// syncBytes is the distance between two syncs of a piece. One long sync would delay the store's.
	syncBytes = 8 << 20

	// A chain ends, and the next base is retained, when its entries have baseRatio times the bytes of
	// that base and at least minChainBytes, or when it has 1/minChains of the time or of the limit.
	baseRatio     = 4
	minChainBytes = 16 << 20
	minChains     = 4
)

// errNoRoom ends a copy that exceeds the limit by itself.
var errNoRoom = errors.New("no disk space for the piece")

// Copy retains the entries of a group from its recorded snapshot up to a new one, which is written
// and not yet recorded. It calls pace between blocks, and gives up if that fails. It must not be
// called twice at a time for one group.
func (l *Log) Copy(id core.GroupID, to core.Index, pace func() error) {
	err := l.copy(id, to, pace)
	isOver := errors.Is(err, core.ErrClosed) || errors.Is(err, core.ErrNoGroup) ||
		errors.Is(err, core.ErrCompacted) // the snapshot of a leader has replaced the log
	if !isOver && !errors.Is(err, errNoRoom) {
		l.report(err)
	}
}

func (l *Log) copy(id core.GroupID, to core.Index, pace func() error) error {
	if l.config.Keep == 0 {
		return nil
	}
	state, err := l.config.Store.State(id)
	if err != nil {
		return err
	}
	g := l.group(id)
	w := &writer{log: l, piece: piece{disk: l.config.Disk, group: id, base: state.Snapshot}}
	l.mu.Lock()
	to = g.flood.limit(to, l.config.Now())
	w.hasBase = l.needsBase(g, &w.piece)
	hasRoom := l.room > 0 && (!w.hasBase || w.base.Size < l.config.MaxBytes)
	l.mu.Unlock()
	if to <= w.base.Index || !hasRoom {
		return nil
	}
	if err := l.config.FS.MkdirAll(l.config.Dir); err != nil {
		return err
	}
	path := l.path(w.name() + temporary)
	if w.file, err = l.config.FS.Create(path); err != nil {
		return err
	}
	if err = errors.Join(w.writeAll(to, pace), w.file.Close()); err == nil {
		err = l.add(g, &w.piece)
	}
	l.count(-w.size)
	if err != nil {
		_ = l.config.FS.Remove(path) // or the next start does
		return fmt.Errorf("copy entries %d to %d of group %d: %w", w.base.Index+1, to, id, err)
	}
	return l.config.FS.SyncDir(l.config.Dir)
}

// needsBase reports whether a new piece begins a chain. The caller holds mu.
func (l *Log) needsBase(g *group, p *piece) bool {
	var entries int64 // bytes
	next := p
	for _, before := range slices.Backward(g.pieces) {
		if before.base.Index == p.base.Index { // p replaces it
			return before.hasBase
		}
		if !next.follows(before) {
			break
		}
		entries, next = entries+before.size, before
		if before.hasBase {
			return entries >= max(baseRatio*p.base.Size, minChainBytes) ||
				entries+before.base.Size >= min(l.config.MaxBytes, l.room)/minChains ||
				l.config.Now()-before.written >= int64(l.config.Keep)/minChains
		}
	}
	return true
}

// add adds a piece whose temporary file is complete. It replaces one with the same base.
func (l *Log) add(g *group, p *piece) error {
	g.files.Lock()
	defer g.files.Unlock()
	state, err := l.config.Store.State(p.group)
	if err != nil {
		return err
	}
	if state.Snapshot.Position != p.base.Position { // and the body of the base may be gone
		return core.ErrCompacted
	}
	before := g.pieces // files keeps it unchanged
	var replaced *piece
	if n := len(before); n > 0 && before[n-1].base.Index == p.base.Index {
		before, replaced = before[:n-1], before[n-1]
	}
	if n := len(before); !p.hasBase && (n == 0 || !p.follows(before[n-1])) {
		return errNoRoom // its chain was removed meanwhile
	}
	if err := l.config.FS.Rename(l.path(p.name()+temporary), l.path(p.name())); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if replaced != nil {
		l.pieces, l.bytes = l.pieces-1, l.bytes-replaced.bytes()
	}
	g.pieces, l.pieces, l.bytes = append(before, p), l.pieces+1, l.bytes+p.size
	return nil
}

func (l *Log) count(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes += bytes
}

// writer writes a piece.
type writer struct {
	piece
	log    *Log
	file   vfs.File
	synced int64
}

func (w *writer) writeAll(to core.Index, pace func() error) (err error) {
	c := &w.log.config
	var page []core.Entry
	var buf, table []byte
	if err := w.write([]byte(head)); err != nil {
		return err
	}
	for w.last = w.base.Position; w.last.Index < to && w.blocks < maxBlocks; w.blocks++ {
		if err := pace(); err != nil {
			return err
		}
		page, err = c.Store.Entries(page[:0], w.group, w.last.Index+1, to+1, core.MaxLogPage)
		if err != nil {
			return err
		}
		if w.firstTime == 0 {
			w.firstTime = firstTime(page)
		}
		w.last, w.lastTime = page[len(page)-1].Position, page[len(page)-1].Time
		table = little.AppendUint64(little.AppendUint64(table, uint64(page[0].Index)), uint64(w.size))
		buf = appendBlock(buf[:0], w.group, page)
		if err := w.write(buf); err != nil {
			return err
		}
	}
	w.table, w.written = w.size, c.Now()
	table = little.AppendUint32(table, sumOf(w.group, 0, table))
	if err := w.write(w.appendFoot(table)); err != nil {
		return err
	}
	return w.file.Sync()
}

// write appends bytes, for which it removes older pieces if necessary.
func (w *writer) write(p []byte) error {
	at := w.size
	w.size += int64(len(p))
	w.log.count(int64(len(p)))
	if !w.log.trim() {
		return errNoRoom
	}
	if _, err := w.file.WriteAt(p, at); err != nil || w.size-w.synced < syncBytes {
		return err
	}
	w.synced = w.size
	return w.file.Sync()
}
