package importer

import (
	"fmt"
	"io"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
)

// input is the text of an import, which is read twice. The first reading may stop early.
type input struct {
	source io.Reader
	file   *os.File      // nil: standard input
	size   int64         // in bytes; zero: unknown
	copied files.Scratch // what was read of a pipe; zero: source is a regular file
	isOver bool          // source has ended; a terminal would wait for more
}

// open opens the input. The caller closes it.
func (o options) open() (_ *input, err error) {
	in := new(input)
	if o.file == "-" {
		in.source = o.Input()
	} else if in.file, err = os.Open(o.file); err == nil {
		in.source = in.file
	} else {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	if in.size = files.Size(in.source); in.file == nil || in.size == 0 {
		if in.copied, err = files.NewScratch(); err != nil {
			in.close()
			return nil, err
		}
	}
	return in, nil
}

// Read implements io.Reader for the first reading.
func (in *input) Read(p []byte) (int, error) {
	if in.isOver {
		return 0, io.EOF
	}
	n, err := in.source.Read(p)
	in.isOver = err == io.EOF
	if in.copied.File != nil {
		if _, err := in.copied.Write(p[:n]); err != nil {
			return 0, fmt.Errorf("write temporary file: %w", err)
		}
	}
	return n, err
}

// again returns the text from its beginning.
func (in *input) again() (io.Reader, error) {
	first := in.file
	if in.copied.File != nil {
		first = in.copied.File
	}
	if _, err := first.Seek(0, io.SeekStart); err != nil || first == in.file || in.isOver {
		return first, err
	}
	return io.MultiReader(first, in.source), nil
}

func (in *input) close() {
	if in.file != nil {
		_ = in.file.Close() // it was only read
	}
	if in.copied.File != nil {
		in.copied.Close()
	}
}
