package state

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of a Space, which Read checks.
const (
	MaxCollections = 1 << 10
	MaxName        = 64 // bytes
)

// ErrFormat is wrapped by the errors of Read, except for those of the reader.
var ErrFormat = errors.New("state: the snapshot is damaged or has an unknown format")

const pageSize = 256 // pairs read at a time

// WriteTo writes the contents; equal contents give equal bytes. It needs memory for one page of
// pairs. All numbers are unsigned varints in their shortest form, but for the digest.
//
//	count of collections
//	for each collection, in order of declaration:
//	  length of name, name
//	  count of items
//	  for each item, by ascending key:
//	    length of key, key      see IntegerKey and StringKey
//	    length of value, value  see package value
//	digest   8 bytes, little endian: Space.Digest of all that
func (v *View) WriteTo(w io.Writer) (int64, error) {
	out := &counter{w: bufio.NewWriterSize(w, 64<<10)}
	out.number(len(v.all))
	var page []Pair
	for i, c := range v.all {
		out.text(c.name)
		out.number(v.Len(i))
		for lo := ""; ; lo = page[len(page)-1].Key + "\x00" {
			if page = v.Page(page[:0], i, lo, "", pageSize); len(page) == 0 {
				break
			}
			for _, p := range page {
				out.text(p.Key)
				out.text(p.Val)
			}
			if out.err != nil {
				return out.n, out.err
			}
		}
	}
	digest := v.digest
	if v.epoch == liveEpoch {
		digest = v.s.Digest()
	}
	out.write(binary.LittleEndian.AppendUint64(nil, digest))
	if out.err == nil {
		out.err = out.w.Flush()
	}
	return out.n, out.err
}

// counter counts the bytes that it writes, and keeps the first error.
type counter struct {
	w   *bufio.Writer
	n   int64
	err error
	buf [binary.MaxVarintLen64]byte
}

func (c *counter) write(b []byte) {
	if c.err != nil {
		return
	}
	n, err := c.w.Write(b)
	c.n, c.err = c.n+int64(n), err
}

func (c *counter) number(n int) { c.write(binary.AppendUvarint(c.buf[:0], uint64(n))) }

func (c *counter) text(s string) {
	c.number(len(s))
	if c.err == nil {
		n, err := c.w.WriteString(s)
		c.n, c.err = c.n+int64(n), err
	}
}

// Read reads the output of WriteTo, and no further, into a new Space. It checks limits, order,
// canonical encoding and digest. Errors wrap ErrFormat or ErrFull, except for those of r.
func Read(r *bufio.Reader) (*Space, error) {
	in := &source{r: r}
	s := New(nil)
	l := newLoader(s)
	defer l.end()
	for n := in.number(MaxCollections); n > 0 && in.err == nil; n-- {
		name := string(in.text(MaxName))
		count := in.number(1 << 48)
		c, last := s.add(name), ""
		for n := uint64(0); n < count && in.err == nil; n++ {
			last = in.item(l, c, last)
		}
		l.index(c)
	}
	var digest [8]byte
	in.fill(digest[:])
	if got := binary.LittleEndian.Uint64(digest[:]); in.err == nil && got != s.Digest() {
		in.fail("digest %016x, want %016x", got, s.Digest())
	}
	return s, in.err
}

// source reads and checks, and keeps the first error.
type source struct {
	r   *bufio.Reader
	err error
	key []byte
	buf []byte
}

// item reads an item, whose key must be greater than the last one, and returns its key.
func (in *source) item(l *loader, c *collection, last string) string {
	key, val, size := in.buffered()
	if size == 0 {
		in.key = append(in.key[:0], in.text(rowSize+1+value.MaxKey)...)
		key, val = in.key, in.text(value.MaxLargeSize)
	}
	if in.err != nil {
		return ""
	}
	err := cmp.Or(CheckKey(text(key)), value.CheckWithin(val, value.MaxLargeSize))
	if err != nil {
		in.fail("%w", err)
		return ""
	}
	if c.host != nil {
		if _, ok := parseStamp(val); !ok {
			in.fail("a value of %s is not an integer", c.name)
			return ""
		}
	}
	if text(key) <= last {
		in.fail("keys out of order")
		return ""
	}
	if l.s.Full() {
		in.err = ErrFull
		return ""
	}
	last = l.add(c, key, val)
	_, _ = in.r.Discard(size) // which are there
	return last
}

// buffered returns an item and its size in bytes, if the buffer has a complete and valid one. It
// does not report errors; the slower path finds them.
func (in *source) buffered() (key, val []byte, size int) {
	all, _ := in.r.Peek(in.r.Buffered()) // never an error
	key, rest, ok := cutSized(all, rowSize+1+value.MaxKey)
	if !ok {
		return nil, nil, 0
	}
	if val, rest, ok = cutSized(rest, value.MaxLargeSize); !ok {
		return nil, nil, 0
	}
	return key, val, len(all) - len(rest)
}

// cutSized splits b after a length in its shortest form and the data of that length.
func cutSized(b []byte, limit uint64) (data, rest []byte, ok bool) {
	n, head := binary.Uvarint(b)
	if head <= 0 || head > 1 && b[head-1] == 0 || n > limit || n > uint64(len(b)-head) {
		return nil, nil, false
	}
	b = b[head:]
	return b[:n], b[n:], true
}

func (in *source) fail(format string, args ...any) {
	if in.err == nil {
		in.err = fmt.Errorf("%w: "+format, append([]any{ErrFormat}, args...)...)
	}
}

// number reads a varint in its shortest form.
func (in *source) number(limit uint64) (n uint64) {
	for shift := 0; in.err == nil; shift += 7 {
		b, err := in.r.ReadByte()
		switch {
		case err != nil:
			in.lost(err)
		case shift > 56 || b == 0 && shift > 0:
			in.fail("not a shortest number")
		case b < 0x80:
			if n |= uint64(b) << shift; n > limit {
				in.fail("number %d, at most %d", n, limit)
				return 0
			}
			return n
		}
		n |= uint64(b&0x7f) << shift
	}
	return 0
}

// text reads a length and the data of that length, which is valid until the next call.
func (in *source) text(limit uint64) []byte {
	n := int(in.number(limit))
	in.buf = slices.Grow(in.buf[:0], n)[:n]
	in.fill(in.buf)
	return in.buf
}

func (in *source) fill(b []byte) {
	if in.err != nil {
		return
	}
	if _, err := io.ReadFull(in.r, b); err != nil {
		in.lost(err)
	}
}

// lost records an error of the reader. An early end is an error of the format.
func (in *source) lost(err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		in.fail("cut short")
	} else if in.err == nil {
		in.err = fmt.Errorf("read state: %w", err)
	}
}
