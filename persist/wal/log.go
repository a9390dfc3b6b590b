package wal

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/change"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const lockName = "lock"

// Log is an open log. It is a core.Store.
type Log struct {
	checker

	fs     vfs.FS
	dir    string
	config Config
	lock   interface{ Close() error }

	dropped error // see Dropped; set by Open

	// writing is held by Write and Close, and guards the fields below it.
	writing sync.Mutex
	plan    change.Plan
	builder builder
	end     end
	cleaner cleaner
	syncer  syncer
	proved  uint64 // the sequence in the proof of the active segment
	failed  error

	postponed uint64      // the sequence of the last proof that found the disk full
	refused   atomic.Bool // the last frame found the disk full; read without writing

	// mu guards the fields below it. It is never held during I/O. Only the holder of writing changes
	// the index, and may read it without mu.
	mu          sync.RWMutex
	index       index
	closed      bool
	wanted      bool       // maintain should create the next segment
	meanFrame   int64      // mean length of recent frames
	retired     []*segment // removed from the index, but not from the disk; oldest first
	syncFailure error      // a failed sync in maintain; the next Write returns it

	pool          pool
	short         atomic.Bool   // the last attempt to create a segment failed with core.ErrFull
	fitting       atomic.Int64  // the longest segment that the disk has room for; see measure
	removalFailed bool          // guarded by pool.files; segments are no longer removed
	erased        uint64        // guarded by pool.files; the segments up to this one are not reused
	unremoved     []*segment    // likewise; unused ones that the next Erase has to remove
	wake          chan struct{} // nil: Config.Inline
	ended         chan struct{}

	untidy  atomic.Bool  // entries were removed since tidy last looked
	written atomic.Int64 // bytes of all Writes
	tidier  tidier
}

var _ core.RoomStore = (*Log)(nil)

// Open opens the log in a directory, and creates both if needed. It locks the log against other
// processes until Close.
//
// Errors: vfs.ErrLocked; *core.CorruptError for damage, after which no file is changed; ErrVersion;
// and those of the file system. Damage that is tied to one group is returned by its reads instead.
func Open(fsys vfs.FS, dir string, c Config) (*Log, error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	lock, err := fsys.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	l := &Log{fs: fsys, dir: dir, config: c.withDefaults(), lock: lock}
	l.checker = checker{l}
	l.syncer = syncer{blocking: c.BlockingSync, log: l.config.Logger}
	if err := l.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("open log: %w", err), lock.Close())
	}
	l.tidier.log = l
	l.untidy.Store(true)
	if !l.config.Inline {
		l.wake, l.ended = make(chan struct{}, 1), make(chan struct{})
		l.pool.hurry = make(chan struct{}, 1)
		go l.maintainLoop() // ended by Close
	}
	l.retire()
	l.wakeMaintenance(false)
	return l, nil
}

func (l *Log) open() error {
	list, err := numbers(l.fs, l.dir)
	if err != nil {
		return err
	}
	// The last frame is in the last segment, or in the one before an empty one: see recover.go.
	for _, number := range slices.Backward(list[max(len(list)-2, 0):]) {
		path := filepath.Join(l.dir, segmentName(number))
		if err := pagecache.Reset(l.fs, path); err != nil {
			return fmt.Errorf("sync the log: %w", withPath(err, path))
		}
	}
	r := recovery{tolerates: true}
	if err = r.run(l.fs.OpenReadWrite, l.dir, list); err == nil {
		l.index, l.end, l.proved, l.dropped = r.index, r.end, r.proved, r.dropped
		l.pool.putNext(r.next)
		for _, damage := range r.found {
			l.config.Logger.Error("the log is damaged; the intact records are still read, and a "+
				"running node tries to repair the rest by itself; check the disk", "cause", damage)
		}
		err = l.begin(r.needsSummary())
	}
	if err == nil && len(r.compactions) > 0 {
		var length int64
		if length, err = l.check(r.compactions); err == nil {
			err = l.write(r.compactions, length)
		}
	}
	if err != nil {
		closeFiles(append(append(l.index.segments, r.segments...), r.next))
	}
	return err
}

// begin prepares the log for writing after recovery.
func (l *Log) begin(needsSummary bool) error {
	if err := l.removeTemporary(); err != nil {
		return err
	}
	l.measure()
	if len(l.index.segments) == 0 {
		size := alignUp(max(min(l.config.SegmentBytes/firstFraction, l.fitting.Load()), minSegmentBytes))
		s, err := makeSegment(l.fs, l.dir, l.header(1, size), nil, atOnce)
		if err != nil {
			return err
		}
		l.end.sequence = 1
		return l.activate(s)
	}
	l.report()
	if l.end.kind == 0 {
		s := l.index.segments[0]
		l.index.segments = nil
		return l.activate(s)
	}
	switch {
	case l.end.kind == frameSeal:
		return l.activate(l.pool.peekNext())
	case needsSummary:
		return l.keepSummary()
	}
	return l.prove()
}

// report logs the end of the log if it was not closed.
func (l *Log) report() {
	s := l.active()
	if next := l.pool.peekNext(); l.end.at == firstFrame && next != nil {
		s = next
	}
	if l.end.torn {
		l.config.Logger.Warn("the log ends in a batch that was not finished; it is dropped",
			"path", s.path, "offset", l.end.at, "cause", l.end.cause)
	} else if l.end.cause != nil {
		l.config.Logger.Info("the log was not closed", "path", s.path, "offset", l.end.at)
	}
}

// removeTemporary removes files that were being made or removed when the log was last open. It
// syncs the directory, because the names of the other files may not be durable yet.
func (l *Log) removeTemporary() error {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, suffix+temporary) {
			if err := l.fs.Remove(filepath.Join(l.dir, name)); err != nil {
				return fmt.Errorf("remove leftovers of a crash: %w", err)
			}
		}
	}
	return l.fs.SyncDir(l.dir)
}

// header returns the header of a new segment.
func (l *Log) header(number uint64, size int64) header {
	h := header{log: mix(l.config.Salt), salt: mix(l.config.Salt + number), number: number, size: size}
	if len(l.index.segments) > 0 {
		h.log = l.index.segments[0].log
	}
	return h
}

// mix spreads the bits of x over the result (the finalizer of SplitMix64).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func (l *Log) active() *segment { return l.index.segments[len(l.index.segments)-1] }

// Short implements core.RoomStore. It reports that the disk had no room for the next segment.
// Writes succeed until the active segment is full; then they return core.ErrFull. On a file system
// that copies on write they may do so earlier, and Short reports that, too.
func (l *Log) Short() bool { return l.short.Load() || l.refused.Load() }

// OwnsFile implements core.OwningStore.
func (*Log) OwnsFile(name string) bool {
	return name == lockName || strings.HasSuffix(strings.TrimSuffix(name, temporary), suffix)
}

// Groups implements core.Store.
func (l *Log) Groups() ([]core.GroupID, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, core.ErrClosed
	}
	return l.index.ids(), nil
}

// State implements core.Store.
func (l *Log) State(g core.GroupID) (core.State, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return core.State{}, core.ErrClosed
	}
	if err := l.index.damage(g); err != nil {
		return core.State{}, err
	}
	return l.index.State(g)
}

// Term implements core.Store.
func (l *Log) Term(g core.GroupID, i core.Index) (core.Term, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return 0, core.ErrClosed
	}
	if err := l.index.damage(g); err != nil {
		return 0, err
	}
	return l.index.Term(g, i)
}

// Close implements core.Store. It writes a proof of the last batch.
func (l *Log) Close() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.closed {
		return core.ErrClosed
	}
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	if l.wake != nil {
		l.pool.endRest()
		close(l.wake)
		<-l.ended
	}
	l.syncer.close()
	var errs []error
	if l.failed == nil && l.syncFailure == nil {
		errs = append(errs, l.prove())
	}
	unused := append(l.pool.takeSpares(), l.pool.takeNext())
	for _, list := range [][]*segment{l.index.segments, l.retired, unused, l.unremoved} {
		for _, s := range list {
			if s != nil {
				errs = append(errs, s.release())
			}
		}
	}
	return errors.Join(append(errs, l.lock.Close())...)
}
