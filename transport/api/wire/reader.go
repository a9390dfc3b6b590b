package wire

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/core/msgpack"
)

// Sizes of a Reader's buffer, in bytes. The buffer starts with startBytes, doubles when it is full,
// and shrinks to batchBytes after a larger frame, or to startBytes if the Reader has a Meter.
const (
	startBytes = 4 << 10
	batchBytes = 64 << 10
)

// SlowTime is how long a side waits for bytes that are on their way before it takes the link for
// slow. See "A slow link" in the package comment.
const SlowTime = 200 * time.Millisecond

// ReceivingID is the id of the reply by which a server says that a request is still arriving. No
// request has it.
const ReceivingID = math.MaxUint64

// Reader splits a byte stream into frames. Its buffer grows with the bytes received, at most to
// twice their number, not with the length in a frame's header. It reads ahead as far as its buffer
// allows, so that frames sent together are buffered together.
//
// Invariants: start ≤ end ≤ len(buf); buf[start:end] has arrived and was not returned yet.
type Reader struct {
	src        io.Reader
	limit      int
	buf        []byte
	start, end int
	meter      Meter // nil: none
	isSkipping bool
	onSlow     func()        // nil: none
	waited     time.Duration // see OnSlow
}

// Meter decides about the memory of a Reader.
type Meter interface {
	// Grow is called before the buffer grows to n bytes, for a frame of the given size. After an
	// error, the Reader skips a frame that does not fit, and returns a *SkippedError.
	Grow(n, size int) error
	// IsShort reports whether a buffer that is empty is to shrink.
	IsShort() bool
}

// SkippedError says that a Reader has discarded a frame. It can continue with the next one.
type SkippedError struct {
	ID  uint64 // the id of the skipped message
	Err error  // the Meter's error
}

// Error returns the error of the Meter.
func (e *SkippedError) Error() string { return e.Err.Error() }

// SetMeter makes the Reader ask m for memory.
func (r *Reader) SetMeter(m Meter) { r.meter = m }

// OnSlow makes the Reader call f when it receives more of a frame, and has spent SlowTime waiting
// for the rest of frames since the last call, or since its buffer was last empty.
func (r *Reader) OnSlow(f func()) { r.onSlow = f }

// NewReader returns a Reader of frames whose payloads have at most limit bytes.
func NewReader(src io.Reader, limit int) *Reader { return &Reader{src: src, limit: limit} }

// Next returns the payload of the next frame, and reads from the source only if Buffered is false.
// Payloads are valid until the next call that reads. Errors: ErrMalformed for a frame beyond the
// limit, io.EOF at the end of the stream, io.ErrUnexpectedEOF inside a frame, else the source's.
func (r *Reader) Next() ([]byte, error) {
	for {
		n, ok := r.length()
		if ok && n > r.limit {
			return nil, fmt.Errorf("%w frame: %d bytes, limit %d", ErrMalformed, n, r.limit)
		}
		if ok && r.end-r.start >= headerBytes+n {
			payload := r.buf[r.start+headerBytes:][:n:n]
			r.start += headerBytes + n
			return payload, nil
		}
		size := r.nextSize()
		if r.meter != nil && size > max(len(r.buf), startBytes) {
			err := r.meter.Grow(size, n)
			if err != nil && r.end-r.start == len(r.buf) {
				return nil, r.skip(n, err)
			} else if err != nil {
				size = len(r.buf)
			}
		}
		if err := r.fill(size); err != nil {
			return nil, err
		}
	}
}

// skip discards a frame of n bytes whose beginning fills the buffer.
func (r *Reader) skip(n int, reason error) error {
	d := msgpack.NewReader(r.buf[r.start+headerBytes : r.end])
	d.Array(tracedFields)
	id := d.Uint64()
	if id == 0 {
		return fmt.Errorf("%w frame: it has no id", ErrMalformed)
	}
	left := headerBytes + n - (r.end - r.start)
	r.buf, r.start, r.end, r.isSkipping = make([]byte, startBytes), 0, 0, true
	_, err := io.CopyN(io.Discard, r.src, int64(left))
	switch r.isSkipping = false; err {
	case nil:
		return &SkippedError{id, reason}
	case io.EOF:
		return io.ErrUnexpectedEOF
	}
	return err
}

// Buffered reports whether Next can return a frame or ErrMalformed without reading.
func (r *Reader) Buffered() bool {
	n, ok := r.length()
	return ok && (n > r.limit || r.end-r.start >= headerBytes+n)
}

// Partial reports whether the beginning of a frame has arrived and its end has not.
func (r *Reader) Partial() bool { return r.isSkipping || r.end > r.start && !r.Buffered() }

// Size returns the size of the buffer in bytes.
func (r *Reader) Size() int { return len(r.buf) }

// length returns the length in the header at start, if the header has arrived.
func (r *Reader) length() (int, bool) {
	if r.end-r.start < headerBytes {
		return 0, false
	}
	n := min(binary.BigEndian.Uint32(r.buf[r.start:]), math.MaxInt32) // int may have 32 bits
	return int(n), true
}

// nextSize returns the size of the buffer for the next read.
func (r *Reader) nextSize() int {
	size, left := len(r.buf), r.end-r.start
	switch {
	case size == 0:
		return startBytes
	case left == 0 && size > startBytes && r.meter != nil && (size > batchBytes || r.meter.IsShort()):
		return startBytes
	case left == size && size >= batchBytes:
		n, _ := r.length()
		return min(2*size, headerBytes+n)
	case left == size, r.end == size && size < batchBytes:
		return 2 * size
	case size > batchBytes && left < batchBytes && !r.large():
		return batchBytes
	}
	return size
}

// fill gives the buffer a size, makes room in it and reads once.
func (r *Reader) fill(size int) error {
	full := r.end == len(r.buf)
	if buf := r.buf; size != len(buf) {
		r.buf = make([]byte, size)
		r.end, r.start = copy(r.buf, buf[r.start:r.end]), 0
	} else if full || r.start == r.end {
		r.end, r.start = copy(buf, buf[r.start:r.end]), 0
	}
	n, err := r.read()
	r.end += n
	if err == io.EOF && r.start != r.end {
		return io.ErrUnexpectedEOF
	}
	return err
}

// read reads at least one byte into the room of the buffer.
func (r *Reader) read() (int, error) {
	if r.onSlow == nil || r.start == r.end {
		r.waited = 0
		return io.ReadAtLeast(r.src, r.buf[r.end:], 1)
	}
	began := time.Now()
	n, err := io.ReadAtLeast(r.src, r.buf[r.end:], 1)
	if r.waited += time.Since(began); err == nil && r.waited >= SlowTime {
		r.waited = 0
		r.onSlow()
	}
	return n, err
}

// large reports whether the partly received frame needs more than batchBytes.
func (r *Reader) large() bool {
	n, ok := r.length()
	return ok && headerBytes+n > batchBytes
}
