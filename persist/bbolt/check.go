package bbolt

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/keyed"
)

// A bbolt file consists of pages of 4096 bytes. A page may continue in the following ones; overflow
// is their number. Integers have the byte order of the host, which here must be little endian.
//
//	page     id 8, flags 2 (branch 1, leaf 2, meta 4, free list 16), count 2, overflow 4
//	meta     (pages 0 and 1) magic 4, version 4, page size 4, flags 4, root page 8, sequence 8,
//	         free list 8, end of the pages in use 8, transaction 8, FNV-1a of the 56 bytes before 8
//	branch   count × (position 4, length of key 4, page 8), keys
//	leaf     count × (flags 4, position 4, length of key 4, length of value 4), keys and values
//
// A position is relative to its element. If a leaf element has the flag 1, its value is a bucket:
// root page 8, sequence 8. If the root is 0, its only page, a leaf, follows.
const (
	pageHeader  = 16
	metaLength  = 64
	boltMagic   = 0xED0CDAED
	boltVersion = 2
	elementSize = 16
	flagBranch  = 1
	flagLeaf    = 2
	bucketFlag  = 1
	bucketSize  = 16
)

var (
	errPage  = errors.New("invalid page")
	errOrder = errors.New("keys are out of order")
	errMeta  = errors.New("neither of the first two pages is intact")
	errShort = errors.New("file is cut short")

	little = binary.LittleEndian
)

// check checks all pages in use, so that bbolt follows no invalid pointers.
//
// It must refuse every file that bbolt's own check refuses. bbolt runs that check in a goroutine
// while it opens the file, and closes the transaction under that goroutine at the first error. The
// goroutine then panics, which no caller can recover.
func check(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	w := walk{file: f, size: info.Size()}
	at, err := w.run()
	if err != nil {
		return &core.CorruptError{Path: path, Offset: at, Err: err}
	}
	return nil
}

// walk visits the pages in use. pending has the pages to visit.
type walk struct {
	file interface {
		ReadAt(p []byte, off int64) (int, error)
	}
	size    int64
	end     uint64 // of the pages in use
	seen    []bool
	pending []subtree

	transaction uint64                  // of the meta page
	pair        func(key, value []byte) // called for each value; may be nil
}

// run checks the pages in use. After an error it returns the offset of the damage.
func (w *walk) run() (int64, error) {
	root, err := w.meta()
	if err != nil {
		return 0, err
	}
	if w.end > uint64(w.size/pageBytes) {
		return w.size, fmt.Errorf("%w: got %d bytes, want %d pages", errShort, w.size, w.end)
	}
	w.seen = make([]bool, w.end)
	w.pending = []subtree{{page: root}}
	for len(w.pending) > 0 {
		next := w.pending[len(w.pending)-1]
		w.pending = w.pending[:len(w.pending)-1]
		if err := w.visit(next); err != nil {
			return int64(min(next.page, w.end)) * pageBytes, err
		}
	}
	return 0, nil
}

// meta reads the newer one of the valid meta pages.
func (w *walk) meta() (root uint64, err error) {
	newest, found, ours := uint64(0), false, false
	for i := range int64(2) {
		var page [pageHeader + metaLength]byte
		if _, err := w.file.ReadAt(page[:], i*pageBytes); err != nil {
			continue // the file is too short for this page
		}
		m := page[pageHeader:]
		hash := fnv.New64a()
		_, _ = hash.Write(m[:metaLength-8]) // never returns an error
		ours = ours || little.Uint32(m) == boltMagic
		if little.Uint32(m) != boltMagic || little.Uint32(m[4:]) != boltVersion ||
			little.Uint32(m[8:]) != pageBytes || little.Uint64(m[56:]) != hash.Sum64() {
			continue
		}
		if number := little.Uint64(m[48:]); !found || number > newest {
			newest, found, w.transaction = number, true, number
			root, w.end = little.Uint64(m[16:]), little.Uint64(m[40:])
		}
	}
	switch {
	case found:
		return root, nil
	case ours:
		return 0, errMeta
	}
	return 0, fmt.Errorf("not a bbolt file: %w", keyed.ErrForeign)
}

// visit checks a page and adds the pages to which it points to pending.
func (w *walk) visit(s subtree) error {
	id := s.page
	if id < 2 || id >= w.end || w.seen[id] {
		return fmt.Errorf("%w: page %d of %d is out of range or referenced twice", errPage, id, w.end)
	}
	page := make([]byte, pageBytes)
	if _, err := w.file.ReadAt(page, int64(id)*pageBytes); err != nil {
		return fmt.Errorf("read page %d: %w", id, err)
	}
	further := uint64(little.Uint32(page[12:]))
	if got := little.Uint64(page); got != id || further >= w.end-id {
		return fmt.Errorf("%w: page %d has id %d and %d overflow pages", errPage, id, got, further)
	}
	for i := range further + 1 {
		if w.seen[id+i] {
			return fmt.Errorf("%w: page %d is part of another", errPage, id+i)
		}
		w.seen[id+i] = true
	}
	if further > 0 {
		page = make([]byte, (further+1)*pageBytes)
		if _, err := w.file.ReadAt(page, int64(id)*pageBytes); err != nil {
			return fmt.Errorf("read page %d: %w", id, err)
		}
	}
	if err := w.elements(page, s); err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return nil
}
