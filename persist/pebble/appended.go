package pebble

import (
	"errors"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
)

// maxManifestBytes is the length at which pebble begins a new manifest. It is small, because the
// store keeps a copy in memory.
const maxManifestBytes = 1 << 20

// appended is what pebble has appended to a file other than a table. It writes all such files
// that a start needs anew when it opens the database, so they can be compared with this record.
type appended struct {
	isLog     bool
	isDamaged atomic.Bool

	mu      sync.Mutex
	length  int64
	sum     uint32
	content []byte // unless isLog
}

// record begins the record of a file that is written from its start.
func (f *files) record(opened *file) {
	if ext := filepath.Ext(opened.path); !slices.Contains(tables, ext) {
		opened.written = &appended{isLog: ext == logSuffix}
		f.written.Store(opened.path, opened.written)
	}
}

// has reports whether a path still has the file of a record.
func (f *files) has(path string, w *appended) bool {
	now, _ := f.written.Load(path)
	return now == w
}

func (w *appended) add(p []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.length, w.sum = w.length+int64(len(p)), crc32.Update(w.sum, castagnoli, p)
	if !w.isLog {
		w.content = append(w.content, p...)
	}
}

// compare checks that a file begins with what was written to it.
func (w *appended) compare(path string, file io.ReaderAt) error {
	w.mu.Lock()
	length, want := w.length, w.sum
	w.mu.Unlock()
	const pieceBytes = 256 << 10
	buf, got := make([]byte, min(length, pieceBytes)), uint32(0)
	for off := int64(0); off < length; off += pieceBytes {
		piece := buf[:min(length-off, pieceBytes)]
		if _, err := file.ReadAt(piece, off); err != nil {
			return err
		}
		got = crc32.Update(got, castagnoli, piece)
	}
	if got != want {
		return &core.CorruptError{Path: path, Offset: -1,
			Err: errors.New("it has changed since the store has written it")}
	}
	return nil
}
