package resolve

import (
	"bufio"
	"fmt"
	"io"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// input is a file or standard input.
type input struct {
	*bufio.Reader
	name  string
	file  *os.File // nil: standard input
	meter *progress.Meter
}

func openInput(s program.Streams, path string) (input, error) {
	const name = "standard input"
	meter := progress.New(s.Err)
	switch {
	case path == "-" && program.IsTerminal(s.In):
		return input{}, exit.Usagef("restore: standard input is a terminal; redirect it, and use " +
			"docker run with -i and without -t, docker compose run with -T")
	case path == "-":
		return input{Reader: bufio.NewReader(s.Input()), name: name, meter: meter}, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return input{}, exit.Usagef("restore: %w", err)
	}
	return input{bufio.NewReader(file), path, file, meter}, nil
}

// Close implements io.Closer.
func (in input) Close() error {
	if in.file == nil {
		return nil
	}
	return in.file.Close()
}

// isSet reports whether the input is a file of package backupset.
func (in input) isSet() bool {
	head, _ := in.Peek(backupset.HeadBytes) // a later read fails too
	return backupset.Begins(head)
}

// seekable returns the file, which takes the place of in. It copies standard input and other pipes
// to a temporary one. In the backup of one machine, the copy stops at the first damage.
func (in input) seekable() (_ *os.File, closeFile func(), _ error) {
	if files.Size(in.file) > 0 {
		return in.file, func() { _ = in.Close() }, nil // it is only read
	}
	defer in.Close()
	scratch, err := files.NewScratch()
	if err != nil {
		return nil, nil, err
	}
	defer in.meter.Clear()
	in.meter.Step("reading "+in.name, 0, progress.Bytes)
	copied := io.TeeReader(in, io.MultiWriter(temporary{scratch}, in.meter))
	if !in.isSet() {
		copied, err = backup.NewReader(copied, in.name)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, copied)
	}
	if err != nil {
		scratch.Close()
		return nil, nil, nodedir.Damaged(err, in.name)
	}
	return scratch.File, scratch.Close, nil
}

// temporary says in its errors that a file is a temporary one.
type temporary struct{ io.Writer }

// Write implements io.Writer.
func (t temporary) Write(p []byte) (int, error) {
	n, err := t.Writer.Write(p)
	if err != nil {
		err = fmt.Errorf("copy the backup to a temporary file (see TMPDIR): %w", err)
	}
	return n, err
}
