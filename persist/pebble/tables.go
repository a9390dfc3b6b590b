package pebble

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	db "github.com/cockroachdb/pebble"
)

// tableSuffix ends the name of a table.
const tableSuffix = ".sst"

// tablePause is how long pebble waits before it tries again to write a table.
const tablePause = 250 * time.Millisecond

// maxUncompacted is the number of overlapping tables at which pebble stops writes until it has
// compacted them. With its default of 12, the deletion that lets a compaction fit would wait too.
const maxUncompacted = 1000

// errNoRoomForTable ends a compaction or a flush, which pebble repeats. Nothing is lost: it has not
// recorded the table.
var errNoRoomForTable = errors.New("no space left for a table")

// tableGuard keeps tables from filling a disk. A compaction needs as much space as it reads, and
// if pebble's log then found none, the store would fail.
type tableGuard struct {
	tree       *tree
	isOn       atomic.Bool // the store is open, and the free space is known
	isFlushing atomic.Bool
	written    atomic.Uint64 // bytes since the last compaction began
}

// listener returns the listener of the database.
func (g *tableGuard) listener() *db.EventListener {
	return &db.EventListener{
		CompactionBegin: func(db.CompactionInfo) { g.written.Store(0) },
		FlushBegin:      func(db.FlushInfo) { g.isFlushing.Store(true) },
		FlushEnd:        func(db.FlushInfo) { g.isFlushing.Store(false) },
		BackgroundError: func(err error) {
			if !errors.Is(err, errNoRoomForTable) {
				g.tree.goexit(err)
			}
		},
	}
}

// reclaim follows a deletion. If the free space is short, it starts a flush, without which no
// compaction frees the space. On a small disk, that is from half of its size on.
func (g *tableGuard) reclaim() error {
	t := g.tree
	if !g.isOn.Load() || g.isFlushing.Load() {
		return nil
	}
	if free, size := t.space(t.dir); size == 0 || free >= memtableShare/2*t.memtableBytes {
		return nil
	}
	return t.run(func() error {
		_, err := t.db.AsyncFlush()
		return err
	})
}

// covers reports whether writes to a file have to pass through write.
func (g *tableGuard) covers(path string) bool {
	return g != nil && g.isOn.Load() && filepath.Ext(path) == tableSuffix
}

// write writes to a table. It measures the disk at the start, and after each quarter of a memtable.
// A flush leaves a quarter of the reserve. A compaction leaves all of it, and for the node as much
// again as it has written, up to a sixteenth of the disk.
func (g *tableGuard) write(f *file, p []byte, off int64) (n int, err error) {
	t, written := g.tree, g.written.Add(uint64(len(p)))
	if step := int64(t.memtableBytes/4 + 1); off == 0 || off/step != (off+int64(len(p)))/step {
		free, size := t.space(t.dir)
		floor := t.reserve(size) + min(written, size/16)
		if g.isFlushing.Load() {
			floor = t.reserve(size) / 4
		}
		if size > 0 && free < floor+uint64(len(p)) {
			return 0, g.pause(syscall.ENOSPC)
		}
	}
	var full error
	err = f.files.use(func() error {
		if n, err = f.file.WriteAt(p, off); errors.Is(err, syscall.ENOSPC) {
			full, err = err, nil // it is no fault of the disk
		}
		return err
	})
	if full != nil {
		return n, g.pause(full)
	}
	return n, err
}

func (g *tableGuard) pause(cause error) error {
	time.Sleep(tablePause)
	return fmt.Errorf("%w: %w", errNoRoomForTable, cause)
}
