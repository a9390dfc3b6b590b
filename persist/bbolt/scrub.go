package bbolt

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// stepReads is the number of reads after which Check ends its transaction. A long one would keep
// free pages from being reused, and a Write from growing the mapping.
const stepReads = 64

var errLostCommit = errors.New("the meta page of the last transaction is damaged")

var _ core.CheckedStore = store{}

// Check implements core.CheckedStore. It checks the pages in use and their values in the order of
// the keys, in many short transactions. It ends at a page that is invalid.
func (s store) Check(pace func(bytes int) error) ([]core.Damage, error) {
	c := checker{store: s}
	file, err := pagecache.Open(vfs.OS(), s.tree.absolute, func(bytes int) error {
		c.reads = append(c.reads, bytes)
		return nil
	})
	if err == nil {
		defer file.Close()
		err = c.run(file, pace)
	}
	if err = pagecache.AsDamage(s.tree.path, err); errors.Is(err, core.ErrCorrupt) {
		return append(c.found, core.Damage{Err: err}), nil
	}
	return c.found, err
}

// Repair implements core.CheckedStore. It does nothing: the removal of a damaged entry has freed
// its page, and the store has no second copy of anything else.
func (s store) Repair(func(bytes int) error) error { return nil }

// checker is the progress of a Check.
type checker struct {
	store
	walk
	from  []byte // the keys below it are checked; nil: none
	reads []int  // the lengths of those in this step
	found []core.Damage
}

func (c *checker) run(file *pagecache.Reader, pace func(int) error) error {
	c.file, c.pair = file, c.checkPair
	err := c.WhileOpen(c.checkMeta)
	for isLeft := true; isLeft && err == nil; isLeft = len(c.pending) > 0 {
		err = c.WhileOpen(func() error { return c.tree.read(c.step) })
		for i := 0; i < len(c.reads) && err == nil; i++ {
			err = pace(c.reads[i])
		}
		c.reads = c.reads[:0]
	}
	return err
}

// checkMeta checks that the disk has the meta page of the last transaction, and the pages in use.
func (c *checker) checkMeta() error {
	t := c.tree
	t.committing.Lock()
	defer t.committing.Unlock()
	info, err := t.file.Stat()
	if err != nil {
		return err
	}
	switch _, err = c.meta(); {
	case err != nil:
	case c.transaction < uint64(t.committed):
		err = errLostCommit
	case c.end > uint64(info.Size()/pageBytes):
		err = fmt.Errorf("%w: got %d bytes, want %d pages", errShort, info.Size(), c.end)
	default:
		return nil
	}
	return &core.CorruptError{Path: t.path, Offset: -1, Err: err}
}

// step checks the next pages. It leaves the others in pending.
func (c *checker) step(tx *bolt.Tx) error {
	c.end = uint64(tx.Size() / pageBytes)
	c.seen = slices.Grow(c.seen[:0], int(c.end))[:c.end]
	clear(c.seen)
	c.pending = append(c.pending[:0], subtree{page: uint64(tx.Cursor().Bucket().Root())})
	for len(c.pending) > 0 {
		next := c.pending[len(c.pending)-1]
		if len(c.reads) >= stepReads && bytes.Compare(next.lo, c.from) > 0 {
			c.from = next.lo
			return nil
		}
		c.pending = c.pending[:len(c.pending)-1]
		if next.hi != nil && bytes.Compare(next.hi, c.from) <= 0 {
			continue
		}
		if err := c.visit(next); err != nil {
			c.tree.isInvalid.Store(true)
			at := int64(min(next.page, c.end)) * pageBytes
			return &core.CorruptError{Path: c.tree.path, Offset: at, Err: err}
		}
	}
	return nil
}

// checkPair keeps the damage of a value; of the entries of a group, that of the last.
func (c *checker) checkPair(key, value []byte) {
	d := c.CheckPair(key, value)
	if d.Err == nil {
		return
	}
	i := slices.IndexFunc(c.found, func(old core.Damage) bool { return old.Group == d.Group })
	if i < 0 {
		c.found = append(c.found, d)
	} else if d.Index > c.found[i].Index {
		c.found[i] = d
	}
}
