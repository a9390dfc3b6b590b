package wal

import (
	"errors"
	"fmt"
)

// scanWindow is the length of a read, unless a frame is larger.
const scanWindow = 1 << 20

// scanner reads the frames of a segment in order.
type scanner struct {
	s     *segment
	limit int64  // length of the file
	at    int64  // offset of the next frame
	buf   []byte // the bytes of the file from base on
	base  int64

	summed *summary // nil: not read yet
}

func newScanner(s *segment) (*scanner, error) {
	limit, err := s.file.Size()
	if err != nil {
		return nil, fmt.Errorf("read segment: %w", err)
	}
	return &scanner{s: s, limit: limit, at: firstFrame}, nil
}

// bytes returns n bytes at off, which must be in the file. They are valid until the next call.
func (c *scanner) bytes(off, n int64) ([]byte, error) {
	if off < c.base || off+n > c.base+int64(len(c.buf)) {
		size := min(max(n, scanWindow), c.limit-off)
		if int64(cap(c.buf)) < size {
			c.buf = make([]byte, size)
		}
		c.buf, c.base = c.buf[:size], off
		if err := c.s.read(c.buf, off); err != nil {
			c.buf = c.buf[:0]
			return nil, err
		}
	}
	return c.buf[off-c.base:][:n], nil
}

// errBroken is wrapped if the next bytes are not a valid frame that continues the log.
var errBroken = errors.New("the next batch of records is missing or damaged")

func broken(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{errBroken}, args...)...)
}

// next returns the next frame and its records, which are valid until the next call. The error wraps
// errBroken if the frame is invalid or does not continue the log.
func (c *scanner) next(e end) (frame, []byte, error) {
	f, ok, err := c.peek(c.at)
	switch {
	case err != nil:
		return f, nil, err
	case !ok:
		return f, nil, broken("header checksum mismatch")
	case !e.isFollowedBy(f):
		return f, nil, broken("got number %d after %08x, want %d after %08x",
			f.sequence, f.previous, e.sequence, e.chain)
	case c.at+frameHeader+int64(f.length) > c.limit:
		return f, nil, broken("it has %d bytes, past the end of the file", f.length)
	}
	body, err := c.bytes(c.at+frameHeader, int64(f.length))
	if err != nil {
		return f, nil, err
	}
	if err := f.verify(body); err != nil {
		return f, nil, broken("%w", err)
	}
	c.at += frameRoom(int64(f.length))
	return f, body, nil
}

// peek reads the header of a frame. ok reports whether it is valid.
func (c *scanner) peek(off int64) (f frame, ok bool, err error) {
	if off+frameHeader > c.limit {
		return frame{}, false, nil
	}
	buf, err := c.bytes(off, frameHeader)
	if err != nil {
		return frame{}, false, err
	}
	if f, ok = c.s.frameAt(buf, off); !ok {
		f = frame{}
	}
	return f, ok, nil
}

// verify checks every record of a frame.
func (f *frame) verify(body []byte) error {
	sum, count := f.previous, uint32(0)
	for ; len(body) > 0; count++ {
		r, rest, err := checkedRecord(body, sum)
		if err != nil {
			return err
		}
		sum, body = r.slot.sum, rest
	}
	if count != f.records || sum != f.tail {
		return fmt.Errorf("%w: got %d records, %08x, want %d, %08x",
			errSum, count, sum, f.records, f.tail)
	}
	return nil
}

// later searches after c.at for the header of a frame with a number above sequence. A frame is
// written only after the previous one is durable, so such a header proves that the broken bytes
// before it were valid once.
func (c *scanner) later(sequence uint64) (off int64, ok bool, err error) {
	for off = c.at + frameAlign; off+frameHeader <= c.limit; off += frameAlign {
		f, ok, err := c.peek(off)
		if err != nil || ok && f.sequence > sequence {
			return off, ok, err
		}
	}
	return 0, false, nil
}
