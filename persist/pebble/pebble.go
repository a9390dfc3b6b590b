// Package pebble (not meant for users) implements core.Store in a pebble database, an LSM tree: a
// log, whose content is moved to sorted tables in the background.
//
// A Write is one pebble batch with one write and one sync, whatever the number of groups and
// entries in it. persist/keyed defines the keys and values.
//
// Pebble reads its log up to the first invalid chunk and ignores the rest. That is right after a
// torn write at the end of the log, but damage within the log would silently lose acknowledged
// writes. Therefore scan.go checks the logs before pebble opens them.
//
// By default pebble ends the process after a disk error. Here it ends only the goroutine, and the
// store is poisoned. Close disables the store's files before it releases the lock, so that pebble's
// remaining goroutines cannot write to a database that another store may have opened.
//
// When pebble opens a database, it copies its logs to tables and its manifest to a new one, and
// appends to no old file. So it builds on nothing that a failed sync has left in the page cache.
//
// Some damage cannot be detected. If the last Write is damaged before anything was written after
// it, it looks like a torn write and is dropped; Close writes after it. And pebble does not detect
// that its newest log was removed.
package pebble

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	db "github.com/cockroachdb/pebble"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/keyed"
	ours "github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	lockName = "lock"
	// formatVersion pins the format of pebble's files.
	formatVersion = db.FormatVirtualSSTables
	// defaultCacheBytes is small, because most entries are read at most once.
	defaultCacheBytes    = 8 << 20
	defaultMemtableBytes = 16 << 20
)

// Config configures a store. The zero value is suitable for a server.
type Config struct {
	// MaxRecordBytes bounds the Data of an entry. Default 64 MiB, at most 256 MiB.
	MaxRecordBytes int
	// CacheBytes is the size of the block cache. Default 8 MiB.
	CacheBytes int64
	// MemtableBytes is the size of a memtable, which is then written to a table. Default 16 MiB.
	// It is smaller on a disk of less than 128 times that size.
	MemtableBytes int
}

// Open opens the store in a directory, and creates both if needed. It locks the store against other
// processes until Close. Errors: vfs.ErrLocked; *core.CorruptError for damage and for foreign
// databases; those of the file system.
func Open(fsys ours.FS, dir string, c Config) (core.Store, error) {
	store, err := open(fsys, dir, c)
	if err != nil {
		return nil, fmt.Errorf("open pebble store: %w", err)
	}
	return store, nil
}

func open(fsys ours.FS, dir string, c Config) (core.Store, error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, err
	}
	lock, err := fsys.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return nil, err
	}
	t := &tree{files: &files{fs: fsys}, dir: dir, lock: lock, broken: make(chan struct{})}
	t.files.tables = &tableGuard{tree: t}
	if err := t.open(c); err != nil {
		return nil, errors.Join(err, t.abandon())
	}
	log, err := keyed.Open(t, dir, c.MaxRecordBytes)
	if err == nil {
		err = t.finish()
	}
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	t.space = ours.Space
	if _, size := ours.SpaceOf(fsys, dir); size > 0 {
		t.space = func(dir string) (free, size uint64) { return ours.SpaceOf(fsys, dir) }
		t.files.tables.isOn.Store(true)
	}
	return store{log, t}, nil
}

// tree is a keyed.Tree.
type tree struct {
	db    *db.DB
	files *files
	dir   string
	lock  io.Closer
	made  bool

	space         func(dir string) (free, size uint64) // nil until the store is open
	memtableBytes uint64
	short         atomic.Bool // see store.Short
	shrinker      shrinker

	mu      sync.Mutex
	failure error         // the first error, after which the store writes no more
	broken  chan struct{} // closed when failure is set
}

func (t *tree) open(c Config) error {
	if c.CacheBytes == 0 {
		c.CacheBytes = defaultCacheBytes
	}
	if c.MemtableBytes == 0 {
		c.MemtableBytes = defaultMemtableBytes
	}
	if _, size := ours.SpaceOf(t.files.fs, t.dir); size > 0 {
		c.MemtableBytes = int(min(uint64(c.MemtableBytes), max(size/memtableShare, leastMemtableBytes)))
	}
	t.memtableBytes = uint64(c.MemtableBytes)
	exists, err := t.prepare()
	if err != nil {
		return err
	}
	cache := db.NewCache(c.CacheBytes)
	defer cache.Unref()
	var opened *db.DB
	err = t.run(func() (err error) {
		opened, err = db.Open(t.dir, &db.Options{
			FS: t.files, Cache: cache, MemTableSize: uint64(c.MemtableBytes), Logger: logger{t},
			EventListener:      t.files.tables.listener(),
			FormatMajorVersion: formatVersion, ErrorIfNotExists: exists,
			L0StopWritesThreshold: maxUncompacted, MaxManifestFileSize: maxManifestBytes,
		})
		return err
	})
	if err != nil {
		return t.wrapError(err)
	}
	t.db = opened
	return nil
}

// run runs do in a new goroutine, because pebble may end the goroutine after an error. do may also
// wait forever for another goroutine that pebble has ended. Therefore run returns as soon as the
// tree has failed.
func (t *tree) run(do func() error) error {
	done := make(chan error, 1)
	go func() { // ended by do, or within it by goexit
		defer func() {
			if r := recover(); r != nil {
				_ = t.fail(fmt.Errorf("pebble: %v", r))
			}
		}()
		done <- do()
	}()
	select {
	case err := <-done:
		return err
	case <-t.broken:
		return t.failed()
	}
}

// logger implements pebble's Logger. It discards informative messages.
type logger struct{ t *tree }

// Infof implements pebble's Logger.
func (logger) Infof(string, ...any) {}

// Fatalf implements pebble's Logger; it does not return.
func (l logger) Fatalf(format string, args ...any) { l.t.goexit(fmt.Errorf(format, args...)) }

// goexit records an error and ends the current goroutine.
func (t *tree) goexit(err error) {
	_ = t.fail(err)
	runtime.Goexit()
}

// fail records an error, after which the store writes no more, and returns the first one.
func (t *tree) fail(err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure == nil {
		t.failure = err
		close(t.broken)
	}
	return t.failure
}

func (t *tree) failed() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// View implements keyed.Tree.
func (t *tree) View(do func(keyed.View) error) error {
	i, err := t.db.NewIter(nil)
	if err != nil {
		return t.wrapError(err)
	}
	err = do(&view{i: i})
	if failure := i.Error(); failure != nil {
		err = t.wrapError(failure)
	}
	// Close may wait for pebble's mutex, which a failed write can leave locked. The data that was
	// read stays valid after such a failure.
	if closing := t.run(i.Close); err == nil && t.failed() == nil {
		return t.wrapError(closing)
	}
	return err
}

// Commit implements keyed.Tree.
func (t *tree) Commit(do func(keyed.Batch) error) error {
	if err := t.failed(); err != nil {
		return err
	}
	b := t.db.NewBatch()
	changes := &batch{b: b}
	err := do(changes)
	if err == nil {
		if full := t.checkRoom(b, len(changes.deleted) > 0); full != nil {
			return errors.Join(full, b.Close())
		}
		err = t.run(func() error { return t.db.Apply(b, db.Sync) })
	}
	if err == nil && len(changes.deleted) > 0 {
		t.shrinkLater(changes.deleted)
		err = t.files.tables.reclaim()
	}
	if err == nil {
		err = t.failed() // a background error, possibly before the batch was durable
	}
	if err != nil {
		return t.wrapError(t.fail(err))
	}
	return b.Close()
}

// DeletesRanges implements keyed.RangeTree.
func (*tree) DeletesRanges() {}

// Close implements keyed.Tree.
func (t *tree) Close() error {
	t.stopShrinking()
	if t.failed() != nil {
		return t.abandon()
	}
	err := t.run(t.db.Close)
	return errors.Join(err, t.abandon())
}

// abandon disables the files and releases the lock. Pebble's remaining goroutines are not stopped.
func (t *tree) abandon() error {
	t.files.disable()
	return t.lock.Close()
}

// view is an iterator, which is a snapshot of the database.
type view struct{ i *db.Iterator }

// Get implements keyed.View.
func (v *view) Get(key []byte) ([]byte, error) {
	if !v.i.SeekGE(key) || !bytes.Equal(v.i.Key(), key) {
		return nil, v.i.Error()
	}
	return v.i.Value(), nil
}

// Scan implements keyed.View.
func (v *view) Scan(lo, hi []byte, do func(key, value []byte) (bool, error)) error {
	for ok := v.i.SeekGE(lo); ok; ok = v.i.Next() {
		if hi != nil && bytes.Compare(v.i.Key(), hi) >= 0 {
			return nil
		}
		if more, err := do(v.i.Key(), v.i.Value()); err != nil || !more {
			return err
		}
	}
	return v.i.Error()
}

type batch struct {
	b       *db.Batch
	deleted []keyRange
}

// Put implements keyed.Batch.
func (b *batch) Put(key, value []byte) error { return b.b.Set(key, value, nil) }

// DeleteRange implements keyed.Batch.
func (b *batch) DeleteRange(lo, hi []byte) error {
	b.deleted = append(b.deleted, keyRange{lo, hi})
	return b.b.DeleteRange(lo, hi, nil)
}
