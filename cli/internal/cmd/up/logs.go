package up

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// pieceBytes is how much of a log is read at once. A longer line is split.
	pieceBytes = 64 << 10
	// followPause is the time between two looks at the logs.
	followPause = 200 * time.Millisecond
)

func newLogs(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "logs", ArgsUsage: "[NODE|gateway]", Usage: "print the logs of the local cluster",
		Description: "Prints the last lines of each log, even if the cluster has stopped.\n\n" +
			"  tidelock up logs --follow\n" +
			"  tidelock up logs 2 --lines 100",
		Flags: []cli.Flag{
			dirFlag(), &cli.IntFlag{Name: "lines", Value: 10, Usage: "`NUMBER` of lines of each log"},
			&cli.BoolFlag{Name: "follow", Usage: "keep printing new lines", DisableDefaultText: true},
		},
		Action: action(s, 1, options.logs),
	}
}

// tail is a log and the offset of what has not been printed.
type tail struct {
	*os.File
	offset int64
}

func (o options) logs(ctx context.Context, c *cli.Context) error {
	if c.Int("lines") < 0 {
		return exit.Usagef("--lines must not be negative, got %d", c.Int("lines"))
	}
	paths, err := o.logPaths(c)
	if err != nil {
		return err
	}
	var tails []*tail
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return exit.Mark(err, exit.ErrUsage)
		}
		defer f.Close()
		t := &tail{File: f}
		if err := t.rewind(c.Int("lines")); err != nil {
			return err
		}
		tails = append(tails, t)
	}
	for {
		for _, t := range tails {
			if err := t.print(o.Out); err != nil {
				return err
			}
		}
		if !c.Bool("follow") {
			return nil
		}
		if sleep.For(ctx, followPause) != nil {
			return nil
		}
	}
}

// logPaths returns the log that the argument names, or else all.
func (o options) logPaths(c *cli.Context) (paths []string, err error) {
	if c.NArg() > 0 {
		var id core.NodeID
		if c.Args().First() != "gateway" {
			id, err = nodeOf(c)
		}
		return []string{supervisor.LogPath(o.dir, id)}, err
	}
	names, _ := fs.Glob(os.DirFS(o.dir), "*.log") // fails only for an invalid pattern
	for _, name := range names {
		paths = append(paths, filepath.Join(o.dir, name))
	}
	if len(paths) == 0 {
		return nil, exit.Usagef("%s has no logs; --dir names the directory of a cluster", o.dir)
	}
	return paths, nil
}

// rewind sets the offset to the beginning of the last complete lines.
func (t *tail) rewind(lines int) (err error) {
	if t.offset, err = t.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	for buf := make([]byte, pieceBytes); t.offset > 0; {
		piece := buf[:min(t.offset, pieceBytes)]
		t.offset -= int64(len(piece))
		if _, err := t.ReadAt(piece, t.offset); err != nil {
			return fmt.Errorf("read %s: %w", t.Name(), err)
		}
		for i, b := range slices.Backward(piece) {
			if b != '\n' {
				continue
			}
			if lines--; lines < 0 {
				t.offset += int64(i + 1)
				return nil
			}
		}
	}
	return nil
}

// print prints the complete lines from the offset on, each after the name of the log.
func (t *tail) print(w io.Writer) error {
	if info, err := t.Stat(); err == nil && info.Size() < t.offset {
		t.offset = 0 // the log was emptied
	}
	name := strings.TrimSuffix(filepath.Base(t.Name()), ".log")
	for buf := make([]byte, pieceBytes); ; {
		n, err := t.ReadAt(buf, t.offset)
		if err != nil && err != io.EOF {
			return err
		}
		text := string(buf[:n])
		if end := strings.LastIndex(text, "\n") + 1; end > 0 || n < pieceBytes {
			text = text[:end]
		}
		if text == "" {
			return nil
		}
		t.offset += int64(len(text))
		for line := range strings.Lines(text) {
			line = program.Data(w, strings.TrimSuffix(line, "\n"))
			if _, err := fmt.Fprintf(w, "%-7s | %s\n", name, line); err != nil {
				return err
			}
		}
	}
}
