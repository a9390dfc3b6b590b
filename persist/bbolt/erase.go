package bbolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	bolt "go.etcd.io/bbolt"

	"github.com/tidelock-raft/tidelock/core"
)

// erasePages is the number of pages in one step of Erase, for which a Write may have to wait.
const erasePages = 256

var _ core.ErasingStore = store{}

// Erase implements core.ErasingStore. bbolt writes whole pages, so removed entries are only in free
// ones. Erase overwrites those with zeros, as any transaction may do with its own pages.
func (s store) Erase(pace func(bytes int) error) error {
	// Afterwards the older meta page needs none of the pages that were free before.
	err := s.Touch()
	buf := make([]byte, erasePages*pageBytes)
	for first, n := 0, len(buf); err == nil && n == len(buf); first += erasePages {
		err = s.WhileOpen(func() (err error) {
			n, err = s.tree.eraseStep(first, buf)
			return err
		})
		if err == nil {
			err = pace(n)
		}
	}
	if err != nil {
		return fmt.Errorf("erase the free pages of %s: %w", s.tree.path, err)
	}
	return nil
}

// eraseStep reads the pages from first on into buf, and clears those that are free. It returns the
// number of bytes that it has read.
func (t *tree) eraseStep(first int, buf []byte) (int, error) {
	t.committing.Lock()
	defer t.committing.Unlock()
	if t.failed {
		return 0, core.ErrPoisoned
	}
	n, err := t.file.ReadAt(buf, int64(first)*pageBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	hasWritten, err := t.clearFree(first, buf[:n])
	if !hasWritten {
		return n, err
	}
	// The sync of the next transaction must not get, or miss, an error of these pages.
	if failure := t.file.Sync(); failure != nil {
		t.failed = true
		return n, fmt.Errorf("%w: %w", core.ErrSync, failure)
	}
	return n, markFull(err)
}

// clearFree overwrites the free pages among those from first on, unless they have only zeros. It
// waits for the open read transactions, which may still use pages that were freed since they began.
func (t *tree) clearFree(first int, pages []byte) (hasWritten bool, _ error) {
	t.viewing.Lock()
	defer t.viewing.Unlock()
	zeros := make([]byte, pageBytes)
	err := t.guard(func() error {
		return t.db.View(func(tx *bolt.Tx) error {
			for id := first; len(pages) >= pageBytes; id, pages = id+1, pages[pageBytes:] {
				if bytes.Equal(pages[:pageBytes], zeros) {
					continue
				}
				info, err := tx.Page(id) // nil: beyond the pages in use
				if err == nil && (info == nil || info.Type == "free") {
					hasWritten = true
					_, err = t.file.WriteAt(zeros, int64(id)*pageBytes)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	})
	return hasWritten, err
}
