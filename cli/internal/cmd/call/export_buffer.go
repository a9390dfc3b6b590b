package call

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
)

// maxStall is how long the reader of a buffer may hold up its writer.
const maxStall = 2 * time.Second

// buffer is a pipe from the node to the output. If the output stalls, as a pager does, the rest
// goes to a temporary file: the node keeps a state in memory until the export ends, and gives one
// up that does not continue.
type buffer struct {
	ctx    context.Context // ends a Write
	pieces chan []byte

	// The writer's, until pieces is closed.
	spill files.Scratch // File is nil until it is needed
	size  int64         // of spill
	err   error

	// The reader's.
	piece []byte
	rest  io.Reader // spill
}

func newBuffer(ctx context.Context) *buffer { return &buffer{ctx: ctx, pieces: make(chan []byte)} }

// Write implements io.Writer.
func (b *buffer) Write(p []byte) (n int, err error) {
	if b.spill.File == nil {
		select {
		case b.pieces <- bytes.Clone(p):
			return len(p), nil
		case <-b.ctx.Done():
			return 0, b.ctx.Err()
		case <-time.After(maxStall):
		}
		if b.spill, err = files.NewScratch(); err != nil {
			return 0, fmt.Errorf("the rows cannot be buffered in a temporary file: %w", err)
		}
	}
	n, err = b.spill.File.Write(p)
	b.size += int64(n)
	return n, err
}

// closeWrite ends the writes. The reader gets err after the data, or io.EOF if it is nil.
func (b *buffer) closeWrite(err error) {
	b.err = err
	close(b.pieces)
}

// Read implements io.Reader.
func (b *buffer) Read(p []byte) (n int, err error) {
	if len(b.piece) == 0 && b.rest == nil {
		var isOpen bool
		if b.piece, isOpen = <-b.pieces; !isOpen {
			b.rest = io.NewSectionReader(b.spill.File, 0, b.size)
		}
	}
	if b.rest == nil {
		n = copy(p, b.piece)
		b.piece = b.piece[n:]
		return n, nil
	}
	if n, err = b.rest.Read(p); err == io.EOF {
		err = cmp.Or(b.err, err)
	}
	return n, err
}

// close waits for closeWrite, and removes the temporary file.
func (b *buffer) close() {
	for range b.pieces {
	}
	if b.spill.File != nil {
		b.spill.Close()
	}
}
