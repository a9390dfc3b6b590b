package pagecache

import (
	"errors"
	"io"
	"io/fs"
	"syscall"
	"unsafe"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	// alignment is that of the offsets, lengths and buffers of reads with O_DIRECT.
	alignment = 4 << 10
	// pieceBytes bounds one read of the disk, because a write to the same file may wait for it.
	pieceBytes = 256 << 10
)

// Reader is a file whose reads pass by the page cache, where the system allows that. They neither
// fill nor empty the cache. It is for one goroutine.
type Reader struct {
	vfs.File
	// ReadsAhead makes small reads in ascending order cheap. The bytes to be read must not change.
	ReadsAhead bool

	pace     func(bytes int) error
	isDirect bool
	buf      []byte // aligned; the bytes of the file from base on
	base     int64
}

// Open opens a Reader that calls pace after each read of the disk, and returns its error.
func Open(fsys vfs.FS, path string, pace func(bytes int) error) (*Reader, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	return &Reader{File: f, pace: pace, isDirect: setDirect(f, true)}, nil
}

// ReadAt implements io.ReaderAt.
func (r *Reader) ReadAt(p []byte, off int64) (n int, err error) {
	if off < 0 {
		return 0, fs.ErrInvalid
	}
	for n < len(p) {
		if !r.ReadsAhead || off < r.base || off >= r.base+int64(len(r.buf)) {
			if err := r.load(off, len(p)-n); err != nil {
				return n, err
			}
		}
		copied := copy(p[n:], r.buf[off-r.base:])
		n, off = n+copied, off+int64(copied)
	}
	return n, nil
}

// load reads a piece that has the byte at off, and up to n bytes from there.
func (r *Reader) load(off int64, n int) error {
	r.base = off &^ (alignment - 1)
	if r.ReadsAhead {
		size, err := r.Size()
		if err != nil {
			return err
		}
		n = max(n, int(min(size-off, pieceBytes)))
	}
	length := min(int(off-r.base)+min(n, pieceBytes)+alignment-1, pieceBytes) &^ (alignment - 1)
	if cap(r.buf) < length {
		r.buf = aligned(length)
	}
	got, err := r.File.ReadAt(r.buf[:length], r.base)
	if r.isDirect && errors.Is(err, syscall.EINVAL) { // larger sectors, or the rest of a short read
		r.isDirect = !setDirect(r.File, false)
		got, err = r.File.ReadAt(r.buf[:length], r.base)
	}
	r.buf = r.buf[:got]
	if err != nil && (err != io.EOF || int64(got) <= off-r.base) {
		r.buf = r.buf[:0]
		return err
	}
	return r.pace(got)
}

func aligned(length int) []byte {
	buf := make([]byte, length+alignment)
	skip := int(-uintptr(unsafe.Pointer(&buf[0])) & (alignment - 1))
	return buf[skip:][:length:length]
}

// AsDamage converts an error of reading a file that must exist to a *core.CorruptError, if the file
// is missing or too short, or the disk cannot read it. It returns other errors unchanged.
func AsDamage(path string, err error) error {
	switch {
	case errors.Is(err, core.ErrCorrupt):
		return err
	case errors.Is(err, fs.ErrNotExist):
		err = errors.New("the file is missing")
	case errors.Is(err, io.EOF):
		err = errors.New("the file is cut short")
	case !errors.Is(err, syscall.EIO) && !errors.Is(err, syscall.EBADMSG):
		return err
	}
	return &core.CorruptError{Path: path, Offset: -1, Err: err}
}
