package bbolt

import (
	"bytes"
	"fmt"
)

// subtree is a page with the bounds that its parent sets for its keys. Both are nil for the root of
// a bucket.
type subtree struct {
	page uint64
	// lo must equal the first key. bbolt looks for that key in the parent when it rewrites the page,
	// and would otherwise leave a pointer to the freed page there.
	lo []byte
	hi []byte // exceeds all keys; nil: no bound
}

// element is an element of a branch or of a leaf.
type element struct {
	key      []byte
	child    uint64 // in a branch
	value    []byte // in a leaf
	isBucket bool
}

// elements checks the elements of a page, and adds the pages to which they point to pending.
func (w *walk) elements(page []byte, s subtree) error {
	flags, count := little.Uint16(page[8:]), int(little.Uint16(page[10:]))
	if flags != flagBranch && flags != flagLeaf {
		return fmt.Errorf("%w: flags %#x", errPage, flags)
	}
	mayBeEmpty := flags == flagLeaf && s.lo == nil
	if pageHeader+count*elementSize > len(page) || count == 0 && !mayBeEmpty {
		return fmt.Errorf("%w: %d elements", errPage, count)
	}
	hi := s.hi
	for i := count - 1; i >= 0; i-- { // each key is the upper bound of the element before it
		e, err := decodeElement(page[pageHeader+i*elementSize:], flags)
		switch {
		case err != nil:
			return err
		case hi != nil && bytes.Compare(e.key, hi) >= 0:
			return fmt.Errorf("%w: key %d is not below the next", errOrder, i)
		case i == 0 && s.lo != nil && !bytes.Equal(e.key, s.lo):
			return fmt.Errorf("%w: the first key differs from that in the parent page", errOrder)
		case flags == flagBranch:
			w.pending = append(w.pending, subtree{page: e.child, lo: e.key, hi: hi})
		case e.isBucket:
			if err := w.bucket(e.value); err != nil {
				return err
			}
		case w.pair != nil:
			w.pair(e.key, e.value)
		}
		hi = e.key
	}
	return nil
}

// decodeElement decodes the element at the start of b, which ends with its page.
func decodeElement(b []byte, pageFlags uint16) (element, error) {
	field := func(i int) uint64 { return uint64(little.Uint32(b[4*i:])) }
	var e element
	var position, keyBytes, valueBytes uint64
	if pageFlags == flagBranch {
		position, keyBytes, e.child = field(0), field(1), little.Uint64(b[8:])
	} else {
		e.isBucket = field(0)&bucketFlag != 0
		position, keyBytes, valueBytes = field(1), field(2), field(3)
	}
	if position+keyBytes+valueBytes > uint64(len(b)) || keyBytes == 0 {
		return element{}, fmt.Errorf("%w: an element extends past the page", errPage)
	}
	e.key, e.value = b[position:][:keyBytes], b[position+keyBytes:][:valueBytes]
	return e, nil
}

// bucket checks the value of a bucket, with its page if that is part of the value.
func (w *walk) bucket(value []byte) error {
	if len(value) < bucketSize {
		return fmt.Errorf("%w: a bucket of %d bytes", errPage, len(value))
	}
	if root := little.Uint64(value); root != 0 {
		w.pending = append(w.pending, subtree{page: root})
		return nil
	}
	if len(value) < bucketSize+pageHeader || little.Uint16(value[bucketSize+8:]) != flagLeaf {
		return fmt.Errorf("%w: a bucket without a page", errPage)
	}
	return w.elements(value[bucketSize:], subtree{})
}
