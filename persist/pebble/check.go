package pebble

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	db "github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/sstable"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
	ours "github.com/tidelock-raft/tidelock/persist/vfs"
)

// flushTime bounds the wait of Repair for a flush.
const flushTime = 5 * time.Second

var _ core.CheckedStore = store{}

// Check implements core.CheckedStore. It checks the blocks of the tables, and compares the other
// files with what was written to them.
func (s store) Check(pace func(bytes int) error) (found []core.Damage, err error) {
	t := s.tree
	note := func(path string, result error) {
		if result = pagecache.AsDamage(path, result); errors.Is(result, core.ErrCorrupt) {
			found = append(found, core.Damage{Err: result})
		} else {
			err = result
		}
	}
	sizes, err := s.tableSizes()
	for path, size := range sizes {
		if err != nil {
			break
		}
		if result := t.checkTable(path, size, pace); result != nil && s.hasTable(path) {
			note(path, result)
		}
	}
	for key, value := range t.files.written.Range {
		if err != nil {
			break
		}
		path, w := key.(string), value.(*appended)
		if result := t.checkWritten(path, w, pace); result != nil && t.files.has(path, w) {
			note(path, result)
			w.isDamaged.Store(err == nil)
		}
	}
	slices.SortFunc(found, func(a, b core.Damage) int {
		return cmp.Compare(a.Err.Error(), b.Err.Error())
	})
	return found, err
}

// tableSizes returns the length of each table in use, by its path.
func (s store) tableSizes() (map[string]int64, error) {
	var levels [][]db.SSTableInfo
	err := s.WhileOpen(func() (err error) {
		levels, err = s.tree.db.SSTables()
		return err
	})
	sizes := map[string]int64{}
	for _, table := range slices.Concat(levels...) {
		sizes[filepath.Join(s.tree.dir, table.FileNum.String()+tableSuffix)] = int64(table.Size)
	}
	return sizes, err
}

// hasTable reports whether a table is in use.
func (s store) hasTable(path string) bool {
	sizes, _ := s.tableSizes() // empty after an error
	return sizes[path] > 0
}

func (t *tree) checkWritten(path string, w *appended, pace func(int) error) error {
	file, err := pagecache.Open(t.files.fs, path, pace)
	if err != nil {
		return err
	}
	defer file.Close()
	return w.compare(path, file)
}

func (t *tree) checkTable(path string, size int64, pace func(int) error) error {
	file, err := pagecache.Open(t.files.fs, path, pace)
	if err != nil {
		return err
	}
	defer file.Close()
	file.ReadsAhead = true
	source := &tableFile{file: file, size: size}
	if invalid := validate(source); invalid != nil && source.failure == nil {
		return &core.CorruptError{Path: path, Offset: -1, Err: invalid}
	}
	return source.failure
}

// validate checks the checksums of all blocks of a table.
func validate(f *tableFile) (err error) {
	defer func() {
		if r := recover(); r != nil { // the footer has no checksum
			err = fmt.Errorf("pebble: %v", r)
		}
	}()
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return err
	}
	r, err := sstable.NewReader(readable, sstable.ReaderOptions{})
	if err != nil {
		return err
	}
	defer r.Close()
	return r.ValidateBlockChecksums()
}

// tableFile is a sstable.ReadableFile that records a failed read, which is not the table's fault.
type tableFile struct {
	file    ours.File
	size    int64
	failure error
}

func (f *tableFile) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || off > f.size-int64(len(p)) {
		return 0, fmt.Errorf("the table file is damaged: it has no %d bytes at offset %d", len(p), off)
	}
	n, err := f.file.ReadAt(p, off)
	f.failure = cmp.Or(f.failure, err)
	return n, err
}

func (f *tableFile) Stat() (os.FileInfo, error) { return info{size: f.size}, nil }

func (f *tableFile) Close() error { return nil }

// Repair implements core.CheckedStore. It replaces a log by a flush of the memtables, and writes a
// manifest or the options again. It cannot repair a table.
func (s store) Repair(func(bytes int) error) (err error) {
	for key, value := range s.tree.files.written.Range {
		switch path, w := key.(string), value.(*appended); {
		case err != nil || !w.isDamaged.Load():
		case w.isLog:
			err = s.dropLogs(path)
		default:
			err = s.WhileOpen(func() error { return s.tree.rewrite(path, w) })
		}
	}
	if failure := s.tree.failed(); failure != nil {
		return fmt.Errorf("%w: %w", core.ErrPoisoned, failure)
	}
	return err
}

// dropLogs moves the content of all logs to a table, and removes some. Pebble would keep their
// files for reuse, and Open checks such files too.
func (s store) dropLogs(paths ...string) error {
	t := s.tree
	if free, size := t.space(t.dir); size > 0 && free < t.reserve(size) {
		return fmt.Errorf("%w: %d bytes are free, pebble needs %d", core.ErrFull, free, t.reserve(size))
	}
	var flushed <-chan struct{}
	err := s.WhileOpen(func() error {
		return t.run(func() (err error) {
			flushed, err = t.db.AsyncFlush()
			return err
		})
	})
	if err != nil {
		return err
	}
	select {
	case <-flushed:
	case <-t.broken:
		return t.failed()
	case <-time.After(flushTime):
		return fmt.Errorf("the flush has not ended within %v", flushTime)
	}
	for _, path := range paths {
		if err := t.files.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return t.syncDir()
}

// rewrite overwrites a file in place, because pebble may have it open.
func (t *tree) rewrite(path string, w *appended) error {
	w.mu.Lock()
	content := w.content
	w.mu.Unlock()
	file, err := t.files.fs.OpenReadWrite(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := file.WriteAt(content, 0); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return t.fail(err)
	}
	w.isDamaged.Store(false)
	return nil
}
