// Package bbolt (not meant for users) implements core.Store in one bbolt file: a copy-on-write
// B+tree.
//
// A Write is one transaction, unless persist/keyed divides a large one. bbolt writes the
// changed pages to free space and syncs, then writes and syncs the meta page that points to them.
// That is two syncs and whole pages, where persist/wal needs one sync and only the bytes of the
// records. In return there is one file, in a format that many tools can read. Freed pages are
// reused. The file shrinks only when a node starts (shrink.go), and erase.go clears its free pages.
//
// persist/keyed defines the keys and values, including a checksum for each value. Pages have no
// checksum, and bbolt follows their pointers into mapped memory. Therefore Open first checks all
// pages itself (check.go), and page faults become errors.
//
// The free list is not stored in the file. It would be written in every transaction, and damage to
// it could not be detected, but would let bbolt overwrite pages in use. bbolt rebuilds it when it
// opens the file, from the pages in use, which Open reads anyway.
//
// Some damage cannot be detected. A transaction whose meta page is damaged looks like one that a
// power cut has interrupted, and is dropped. Close writes that page twice, so that this cannot
// happen after a Close.
package bbolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
	"github.com/tidelock-raft/tidelock/persist/keyed"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	fileName  = "log.bbolt"
	temporary = ".tmp"
	lockName  = "lock"
	fileMode  = 0o600
	pageBytes = 4096 // the same on all hosts, so that files can be moved
	// fill is the degree to which pages are filled before a split. It is high, because entries arrive
	// in order.
	fill = 0.9
	// lockWait bounds the wait for bbolt's own lock, which is free because this package has its own.
	lockWait = time.Second
	// defaultMapBytes is the initial size of the mapping. A Write that makes the file outgrow the
	// mapping waits for readers.
	defaultMapBytes = 256 << 20
)

// bucketName is the name of the only bucket.
var bucketName = []byte("tidelock")

var (
	errPanic   = errors.New("bbolt panicked") // on damage that check has not found
	errRemoved = errors.New("the file was removed or replaced while it was open")
)

// Config configures a store. The zero value is suitable for a server.
type Config struct {
	// MaxRecordBytes bounds the Data of an entry. Default 64 MiB, at most 256 MiB.
	MaxRecordBytes int
	// MapBytes is the initial size of the memory mapping. Default 256 MiB, or less if the address
	// space of the process is limited.
	MapBytes int

	openFile func(string, int, os.FileMode) (*os.File, error) // nil: os.OpenFile
}

// Open opens the store in a directory, and creates both if needed. It locks the store against other
// processes until Close. Errors: vfs.ErrLocked; *core.CorruptError for damage and for foreign
// files, which it does not change; those of the file system.
func Open(dir string, c Config) (core.Store, error) {
	store, err := open(vfs.OS(), dir, c)
	if err != nil {
		return nil, fmt.Errorf("open bbolt store: %w", err)
	}
	return store, nil
}

func open(fsys vfs.FS, dir string, c Config) (core.Store, error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, err
	}
	lock, err := fsys.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, fileName)
	t, err := openTree(fsys, path, c)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	t.lock = lock
	log, err := keyed.Open(t, path, c.MaxRecordBytes)
	if err == nil {
		err = t.Commit(noChanges) // makes the state that is read from now on durable
	}
	if err != nil {
		return nil, errors.Join(err, t.release())
	}
	return store{log, t}, nil
}

// OwnsFile implements core.OwningStore.
func (store) OwnsFile(name string) bool {
	return name == lockName || name == fileName || name == fileName+temporary
}

// openTree opens the file. If there is none, it first creates it under a temporary name.
func openTree(fsys vfs.FS, path string, c Config) (*tree, error) {
	_, err := fsys.Size(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = create(fsys, path)
	} else if err == nil {
		err = recoverFile(fsys, path)
	}
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(path)) // also for a name that a killed process has given
	}
	if err != nil {
		return nil, err
	}
	if c.openFile == nil {
		c.openFile = os.OpenFile
	}
	t := &tree{path: path, fs: fsys, config: c}
	if t.absolute, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if err := t.openFile(); err != nil {
		return nil, err
	}
	return t, nil
}

// openFile sets db and file.
func (t *tree) openFile() error {
	c, path := t.config, t.path
	o := c.options()
	o.OpenFile = func(path string, flag int, mode os.FileMode) (_ *os.File, err error) {
		t.file, err = c.openFile(path, flag, mode)
		return t.file, err
	}
	err := t.guard(func() error {
		db, err := bolt.Open(path, fileMode, o)
		for errors.Is(err, syscall.ENOMEM) && o.InitialMmapSize > minMapBytes { // as under ulimit -v
			o.InitialMmapSize /= 2
			db, err = bolt.Open(path, fileMode, o)
		}
		if err == nil { // after a failed Shrink, release needs the former one
			t.db = db
		}
		return err
	})
	if err != nil {
		t.closeFile()
		return fmt.Errorf("open %s: %w", path, err)
	}
	return nil
}

func (c Config) options() *bolt.Options {
	if c.MapBytes == 0 {
		c.MapBytes = defaultMapBytes
	}
	return &bolt.Options{
		Timeout: lockWait, NoFreelistSync: true, FreelistType: bolt.FreelistMapType,
		PageSize: pageBytes, InitialMmapSize: c.MapBytes,
	}
}

func create(fsys vfs.FS, path string) error {
	unfinished := path + temporary
	if err := fsys.Remove(unfinished); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove leftovers of a crash: %w", err)
	}
	db, err := bolt.Open(unfinished, fileMode, Config{MapBytes: minMapBytes}.options())
	if err != nil {
		return fmt.Errorf("make %s: %w", path, err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		_, err := tx.CreateBucket(bucketName)
		return err
	})
	if err = errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("make %s: %w", path, err)
	}
	return fsys.Rename(unfinished, path)
}

// recoverFile checks the file as it is on the disk. A failed sync may have left the newer meta page
// in the page cache only. The next transaction would then overwrite the other one, which is the
// only copy of the acknowledged state.
func recoverFile(fsys vfs.FS, path string) error {
	if err := pagecache.Reset(fsys, path); err != nil {
		return err
	}
	return check(path)
}

// tree is a keyed.Tree.
type tree struct {
	fs       vfs.FS
	config   Config
	db       *bolt.DB
	file     *os.File // of db
	path     string
	absolute string // path, independent of the working directory
	lock     io.Closer
	failed   bool
	short    atomic.Bool // the last transaction ran out of space

	isInvalid atomic.Bool // Check has found an invalid page, at which a rollback of bbolt panics

	committing sync.Mutex // held by Commit, so that Check reads no half of a meta page
	committed  int        // the id of the last transaction

	viewing sync.RWMutex // held for reading by each read transaction; see clearFree
}

// guard runs code that reads the mapped file. It converts page faults and panics of bbolt, which
// damage or a failing disk can cause, to a *core.CorruptError.
func (t *tree) guard(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = &core.CorruptError{Path: t.path, Offset: -1, Err: fmt.Errorf("%w: %v", errPanic, r)}
		}
	}()
	return do()
}

func bucket(tx *bolt.Tx) (*bolt.Bucket, error) {
	b := tx.Bucket(bucketName)
	if b == nil {
		return nil, fmt.Errorf("no bucket %q: %w", bucketName, keyed.ErrForeign)
	}
	return b, nil
}

// View implements keyed.Tree.
func (t *tree) View(do func(keyed.View) error) error {
	return t.read(func(tx *bolt.Tx) error {
		b, err := bucket(tx)
		if err != nil {
			return &core.CorruptError{Path: t.path, Offset: -1, Err: err}
		}
		return do(view{b})
	})
}

// read runs a read transaction.
func (t *tree) read(do func(*bolt.Tx) error) error {
	t.viewing.RLock()
	defer t.viewing.RUnlock()
	return t.guard(func() error { return t.db.View(do) })
}

// Commit implements keyed.Tree.
func (t *tree) Commit(do func(keyed.Batch) error) error {
	t.committing.Lock()
	defer t.committing.Unlock()
	if t.failed { // also by a sync of Erase, of which keyed.Store does not know
		return core.ErrPoisoned
	}
	err := t.guard(func() error {
		// After a panic, DB.Update would walk the damaged tree in a goroutine, and end the process.
		tx, err := t.db.Begin(true)
		if err != nil {
			return err
		}
		defer tx.Rollback() // it fails after Commit
		b, err := bucket(tx)
		id := tx.ID()
		if id <= t.committed { // bbolt has fallen back to the other meta page
			err = errLostCommit
		}
		if err != nil {
			return &core.CorruptError{Path: t.path, Offset: -1, Err: err}
		}
		tx.OnCommit(func() { t.committed = id })
		b.FillPercent = fill
		if err := do(batch{b}); err != nil {
			return err
		}
		return tx.Commit()
	})
	if err = markFull(err); err == nil {
		err = t.checkPath()
	}
	isFull := errors.Is(err, core.ErrFull)
	t.short.Store(isFull)
	t.failed = t.failed || err != nil && !isFull
	return err
}

// checkPath checks that the path still leads to the open file. Writes to a removed file succeed,
// and are lost when it is closed.
func (t *tree) checkPath() error {
	was, err := t.file.Stat()
	if err != nil {
		return err
	}
	is, err := os.Stat(t.absolute)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(was, is) {
		return &core.CorruptError{Path: t.path, Offset: -1, Err: errRemoved}
	}
	return nil // other errors, such as that of a changed permission, do not affect the open file
}

// noChanges is an empty transaction, which writes only the meta page.
func noChanges(keyed.Batch) error { return nil }

// Close implements keyed.Tree. An empty transaction leaves two meta pages for the same state.
func (t *tree) Close() error {
	if t.failed || t.isInvalid.Load() {
		return t.release()
	}
	return errors.Join(t.Commit(noChanges), t.release())
}

func (t *tree) release() error {
	err := t.guard(t.db.Close)
	t.closeFile()
	return errors.Join(err, t.lock.Close())
}

// closeFile closes the file, which a panic in bbolt may have left open. It first releases bbolt's
// lock, which the mapping would otherwise hold.
func (t *tree) closeFile() {
	unlock(t.file)
	_ = t.file.Close() // an error means that it is closed already
}

type view struct{ b *bolt.Bucket }

// Get implements keyed.View.
func (v view) Get(key []byte) ([]byte, error) { return v.b.Get(key), nil }

// Scan implements keyed.View.
func (v view) Scan(lo, hi []byte, do func(key, value []byte) (bool, error)) error {
	c := v.b.Cursor()
	for key, value := c.Seek(lo); key != nil; key, value = c.Next() {
		if hi != nil && bytes.Compare(key, hi) >= 0 {
			return nil
		}
		if more, err := do(key, value); err != nil || !more {
			return err
		}
	}
	return nil
}

type batch struct{ b *bolt.Bucket }

// Put implements keyed.Batch.
func (b batch) Put(key, value []byte) error { return b.b.Put(key, value) }

// DeleteRange implements keyed.Batch. A deletion invalidates the cursor, so it seeks again.
func (b batch) DeleteRange(lo, hi []byte) error {
	c := b.b.Cursor()
	for key, _ := c.Seek(lo); key != nil && bytes.Compare(key, hi) < 0; key, _ = c.Seek(lo) {
		if err := c.Delete(); err != nil {
			return err
		}
	}
	return nil
}
