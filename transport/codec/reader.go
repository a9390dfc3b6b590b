package codec

import (
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// The sizes of a Reader's chunks are powers of two between these limits. After a chunk that was
// filled by at most fewReads reads, the next one is twice as large, else half as large.
const (
	minChunkBytes = 32 << 10
	maxChunkBytes = 256 << 10
	fewReads      = 4
)

// maxEmptyReads bounds consecutive reads that return neither bytes nor an error.
const maxEmptyReads = 100

// Reader reads frames from a stream. Messages alias the chunk into which their frame was read,
// without a copy; a part of a chunk to which messages point is never overwritten. Memory grows with
// the bytes received, not with the length in a frame's header. A Reader is not safe for concurrent
// use.
//
// Invariant: kept ≤ lo ≤ hi ≤ len(chunk). Messages may point into chunk[:kept]; chunk[lo:hi] was
// received and is not decoded yet.
type Reader struct {
	src          io.Reader
	limits       Limits
	chunk        []byte
	kept, lo, hi int
	reads        int // reads into the current chunk
	size         int // chunk size, unless a frame needs more
}

// NewReader returns a Reader of the frames in src.
func NewReader(src io.Reader, l Limits) *Reader {
	return &Reader{src: src, limits: l.OrDefaults()}
}

// Next appends the messages of the next frame to dst. They stay valid after further calls. A frame
// may have none. Errors: io.EOF between frames, io.ErrUnexpectedEOF within one, ErrMalformed,
// core.ErrTooLarge, and those of the source. After an error dst is returned unchanged, and the
// Reader cannot be used any more.
func (r *Reader) Next(dst []core.Message) ([]core.Message, error) {
	if err := r.fill(headBytes); err != nil {
		return dst, err
	}
	n, err := r.limits.frameLength(r.chunk[r.lo:])
	if err != nil {
		return dst, err
	}
	if err := r.fill(headBytes + n); err != nil {
		return dst, err
	}
	end := r.lo + headBytes + n
	dst, aliased, err := r.limits.decode(dst, r.chunk[r.lo:end:end])
	r.lo = end
	if aliased {
		r.kept = end
	}
	r.reclaim()
	return dst, err
}

// reclaim reuses the space of frames to which no message points, if the chunk has no undecoded
// bytes. So a rare write does not retain a chunk full of heartbeats.
func (r *Reader) reclaim() {
	if r.lo < r.hi {
		return
	}
	r.lo, r.hi = r.kept, r.kept
	if r.kept == 0 && len(r.chunk) > maxChunkBytes {
		r.chunk = nil
	}
}

// fill reads until chunk[lo:hi] has need bytes. It returns io.EOF only if chunk[lo:hi] is empty.
func (r *Reader) fill(need int) error {
	empty := 0
	for r.hi-r.lo < need {
		if r.hi == len(r.chunk) || r.lo+need > len(r.chunk) && r.lo > r.kept {
			r.makeRoom(need)
		}
		n, err := r.src.Read(r.chunk[r.hi:])
		r.hi += n
		r.reads++
		switch {
		case n > 0:
			empty = 0
		case err == io.EOF && r.hi > r.lo:
			return io.ErrUnexpectedEOF
		case err != nil:
			return err
		default:
			if empty++; empty == maxEmptyReads {
				return io.ErrNoProgress
			}
		}
	}
	return nil
}

// makeRoom moves the undecoded bytes so that more can be read after them: down to kept if need
// bytes fit there, else into a new chunk. The new chunk has the usual size or at most twice that of
// the received bytes, whichever is larger.
func (r *Reader) makeRoom(need int) {
	have := r.hi - r.lo
	if r.kept < r.lo && r.kept+need <= len(r.chunk) {
		copy(r.chunk[r.kept:], r.chunk[r.lo:r.hi])
		r.lo, r.hi = r.kept, r.kept+have
		return
	}
	switch {
	case r.chunk == nil:
		r.size = minChunkBytes
	case r.reads <= fewReads:
		r.size = min(2*r.size, maxChunkBytes)
	default:
		r.size = max(r.size/2, minChunkBytes)
	}
	chunk := make([]byte, max(r.size, min(need, 2*have)))
	copy(chunk, r.chunk[r.lo:r.hi])
	r.chunk, r.kept, r.lo, r.hi, r.reads = chunk, 0, 0, have, 0
}
