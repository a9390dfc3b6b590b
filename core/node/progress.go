package node

import (
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// countStep is the number of bytes of a snapshot between two calls of Config.OnLoad.
const countStep = 1 << 20

// counted returns the body of a snapshot, whose reads are reported to Config.OnLoad.
func (h *Handler) counted(r core.SnapshotReader) io.Reader {
	if h.config.OnLoad == nil {
		return body(r)
	}
	h.config.OnLoad(r.Size(), 0)
	return io.NewSectionReader(&countedReader{from: r, onLoad: h.config.OnLoad}, 0, r.Size())
}

// countedReader is for one goroutine.
type countedReader struct {
	from     core.SnapshotReader
	onLoad   func(opened, read int64)
	reported int64
}

// ReadAt implements io.ReaderAt.
func (c *countedReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := c.from.ReadAt(p, offset)
	if end := offset + int64(n); end >= min(c.reported+countStep, c.from.Size()) && end > c.reported {
		c.onLoad(0, end-c.reported)
		c.reported = end
	}
	return n, err
}
