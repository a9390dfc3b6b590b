package vfs

import (
	"io"
	"io/fs"
	"slices"
)

// node is the content of a file. pending are the changes from durable to data.
type node struct {
	data    []byte
	durable []byte
	pending []contentChange
}

// contentChange is a write, or, without data, a change of the length.
type contentChange struct {
	off  int64
	data []byte
	size int64
}

func (n *node) change(c contentChange) {
	n.data = c.do(n.data)
	n.pending = append(n.pending, c)
}

func (n *node) resize(size int64) { n.change(contentChange{size: size}) }

func (c contentChange) do(data []byte) []byte {
	if c.data == nil {
		return resized(data, c.size)
	}
	if end := c.off + int64(len(c.data)); end > int64(len(data)) {
		data = resized(data, end)
	}
	copy(data[c.off:], c.data)
	return data
}

// resized returns data with another length. New bytes are zero, even if data was longer before.
func resized(data []byte, size int64) []byte {
	if size <= int64(len(data)) {
		return data[:size]
	}
	old := len(data)
	if size > int64(cap(data)) { // append would grow it by a quarter, and so copy it more often
		return append(make([]byte, 0, max(size, 2*int64(old))), data...)[:size]
	}
	data = data[:size]
	clear(data[old:])
	return data
}

func (n *node) sync() {
	if n.durable == nil {
		n.durable = make([]byte, 0, len(n.data))
	}
	for _, c := range n.pending {
		n.durable = c.do(n.durable)
	}
	n.pending = nil
}

// memoryFile is an open node.
type memoryFile struct {
	m        *Memory
	node     *node
	path     string
	writable bool
	closed   bool
}

// use runs do if the handle is valid and, for a write, open for writing.
func (f *memoryFile) use(op string, write bool, do func() error) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	var err error
	switch {
	case f.m.ended:
		err = ErrCrashed
	case f.closed:
		err = fs.ErrClosed
	case write && !f.writable:
		err = fs.ErrPermission
	default:
		return do()
	}
	return &fs.PathError{Op: op, Path: f.path, Err: err}
}

func (f *memoryFile) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.use("read", false, func() error {
		if off < 0 {
			return fs.ErrInvalid
		}
		n = copy(p, f.node.data[min(off, int64(len(f.node.data))):])
		if n < len(p) {
			return io.EOF
		}
		return nil
	})
	return n, err
}

func (f *memoryFile) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.use("write", true, func() error {
		if off < 0 {
			return fs.ErrInvalid
		}
		if n = len(p); n > 0 {
			f.node.change(contentChange{off: off, data: slices.Clone(p)})
		}
		return nil
	})
	return n, err
}

func (f *memoryFile) Sync() error {
	return f.use("sync", false, func() error {
		f.node.sync()
		return nil
	})
}

// Evict implements pagecache.Evicter. Reads no longer return the changes that FailSync has lost.
func (f *memoryFile) Evict() error {
	return f.use("evict", false, func() error {
		n := f.node
		n.data = append(n.data[:0], n.durable...)
		for _, c := range n.pending {
			n.data = c.do(n.data)
		}
		return nil
	})
}

func (f *memoryFile) Preallocate(off, n int64) error {
	return f.use("preallocate", true, func() error {
		if end := off + n; end > int64(len(f.node.data)) {
			f.node.resize(end)
		}
		return nil
	})
}

func (f *memoryFile) Size() (size int64, err error) {
	err = f.use("stat", false, func() error {
		size = int64(len(f.node.data))
		return nil
	})
	return size, err
}

// Close succeeds after a crash, too, because processes clean up.
func (f *memoryFile) Close() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return &fs.PathError{Op: "close", Path: f.path, Err: fs.ErrClosed}
	}
	f.closed = true
	return nil
}
