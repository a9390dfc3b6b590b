// Package spool copies chosen collections of a written state to a file, and reads them there in any
// order. It needs memory for one row, and a sparse index of bounded size for each collection.
//
// The file has the items as state.View.WriteTo writes them. Over offers the same cursors on a view.
package spool

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	prefixSize  = 1 + state.RowIDSize // of the keys of owned rows
	maxKey      = prefixSize + 1 + value.MaxKey
	bufferSize  = 4 << 10 // of a cursor, which may read again after each Seek
	firstStride = 1 << 10 // bytes between two marks
	maxMarks    = 1 << 18 // of a collection; then the stride doubles
)

// File is empty at first.
type File interface {
	io.Writer
	io.ReaderAt
}

// Section is a collection in a file, or in a view.
type Section struct {
	Len      int64 // the number of items
	file     io.ReaderAt
	from, to int64
	marks    []mark // of owned rows, ascending
	stride   int64

	view   *state.View // nil: it is in the file
	number int         // in the view
}

// mark is the offset of an owned row.
type mark struct {
	prefix [prefixSize]byte
	at     int64
}

// Copy reads a written state up to its digest, and copies the collections that it wants to a file.
// The others have a nil section. Errors wrap state.ErrFormat, except those of r and the file.
func Copy(file File, r *bufio.Reader, wants func(name string) bool) (map[string]*Section, error) {
	in, out := &Cursor{in: r}, bufio.NewWriterSize(file, 64<<10)
	all := map[string]*Section{}
	var at int64
	for n := in.number(state.MaxCollections); n > 0 && in.Err == nil; n-- {
		name := string(in.text(nil, state.MaxName))
		count := int64(in.number(1 << 48))
		all[name] = nil
		if !wants(name) {
			for ; count > 0 && in.read(); count-- {
			}
			continue
		}
		s := &Section{Len: count, file: file, from: at, to: at, stride: firstStride}
		for ; count > 0 && in.read(); count-- {
			if err := s.add(out, in.Key, in.Value); err != nil {
				return nil, err
			}
		}
		all[name], at = s, s.to
	}
	if in.Err != nil {
		return nil, in.Err
	}
	return all, out.Flush()
}

// add appends an item.
func (s *Section) add(out *bufio.Writer, key, val []byte) error {
	if err := state.CheckKey(string(key)); err != nil {
		return fmt.Errorf("%w: %w", state.ErrFormat, err)
	}
	if state.IsWithin(string(key[:1])) {
		s.mark(key)
	}
	item := append(binary.AppendUvarint(out.AvailableBuffer(), uint64(len(key))), key...)
	item = append(binary.AppendUvarint(item, uint64(len(val))), val...)
	s.to += int64(len(item))
	_, err := out.Write(item)
	return err
}

// mark records the offset of the next item, unless the last mark is near.
func (s *Section) mark(key []byte) {
	if n := len(s.marks); n > 0 && s.to-s.marks[n-1].at < s.stride {
		return
	}
	if len(s.marks) == maxMarks {
		for i := range maxMarks / 2 {
			s.marks[i] = s.marks[2*i]
		}
		s.marks, s.stride = s.marks[:maxMarks/2], 2*s.stride
	}
	s.marks = append(s.marks, mark{[prefixSize]byte(key), s.to})
}

// Cursor is at an item of a section. Key and Value are valid until it moves.
type Cursor struct {
	Key, Value []byte
	Valid      bool // false: past the last item, or Err is set
	Err        error

	section *Section
	in      *bufio.Reader
	at      int64  // the offset of the item
	last    []byte // the previous key; empty: unknown

	page []state.Pair // of a view
	next int          // the item of page after the current one
}

// Open returns a cursor at the first item. A nil section is empty.
func (s *Section) Open() *Cursor {
	c := &Cursor{section: s}
	if s != nil && s.view != nil {
		c.seekInView("")
	} else if s != nil {
		c.in = bufio.NewReaderSize(nil, bufferSize)
		c.moveTo(s.from)
	}
	return c
}

func (c *Cursor) moveTo(at int64) {
	c.in.Reset(io.NewSectionReader(c.section.file, at, c.section.to-at))
	c.at, c.last = at, c.last[:0]
	c.Valid = at < c.section.to && c.read()
}

// Next moves a valid cursor to the next item.
func (c *Cursor) Next() {
	if c.section.view != nil {
		c.nextInView()
		return
	}
	c.at += sizeOf(c.Key) + sizeOf(c.Value)
	c.Key, c.last = c.last, c.Key
	c.Valid = c.at < c.section.to && c.read()
}

// Find moves forward to the first item whose key is at least key, and returns its value if the keys
// are equal.
func (c *Cursor) Find(key []byte) []byte {
	for c.Valid && string(c.Key) < string(key) {
		c.Next()
	}
	if c.Valid && string(c.Key) == string(key) {
		return c.Value
	}
	return nil
}

// Seek moves in either direction to the first item whose key is at least a prefix of owned rows.
func (c *Cursor) Seek(prefix []byte) {
	s := c.section
	if s == nil || c.Err != nil {
		return
	}
	if s.view != nil {
		c.seekInView(string(prefix))
		return
	}
	from := s.from
	if i := sort.Search(len(s.marks), func(i int) bool {
		return string(s.marks[i].prefix[:]) >= string(prefix)
	}); i > 0 {
		from = s.marks[i-1].at
	}
	if c.at < from || len(c.last) == 0 || string(c.last) >= string(prefix) {
		c.moveTo(from)
	}
	c.Find(prefix)
}

// sizeOf returns the size of data with its length.
func sizeOf(data []byte) int64 {
	var buf [binary.MaxVarintLen64]byte
	return int64(binary.PutUvarint(buf[:], uint64(len(data))) + len(data))
}

func (c *Cursor) read() bool {
	c.Key = c.text(c.Key, maxKey)
	c.Value = c.text(c.Value, value.MaxLargeSize)
	return c.Err == nil
}

// text reads a length and the data of that length into buf.
func (c *Cursor) text(buf []byte, limit uint64) []byte {
	n := int(c.number(limit))
	buf = slices.Grow(buf[:0], n)[:n]
	_, err := io.ReadFull(c.in, buf)
	c.fail(err)
	return buf
}

func (c *Cursor) number(limit uint64) uint64 {
	n, err := binary.ReadUvarint(c.in)
	c.fail(err)
	if n > limit {
		c.fail(fmt.Errorf("%w: number %d, at most %d", state.ErrFormat, n, limit))
	}
	if c.Err != nil {
		return 0
	}
	return n
}

// fail keeps the first error.
func (c *Cursor) fail(err error) {
	if err == nil || c.Err != nil {
		return
	}
	c.Err = err
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		c.Err = fmt.Errorf("%w: cut short", state.ErrFormat)
	}
}
