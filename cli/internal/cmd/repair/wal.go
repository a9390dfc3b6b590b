package repair

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// WALOptions are the options of the commands.
type WALOptions struct {
	program.Streams
	Dir  string // the directory of the log
	JSON bool
}

// NewWAL returns the group of commands that inspect the write-ahead log of a stopped node.
func NewWAL(s program.Streams) *cli.Command {
	const where = "DIR is the data directory of a node, or the directory of the log in it. Stop\n" +
		"the node first, or use a copy. The command only reads. If the log is damaged, it names\n" +
		"the file and the offset, and the exit code is 4.\n\n"
	return &cli.Command{
		Name: "wal", Usage: "inspect the write-ahead log of a stopped node",
		Description: "Inspects the write-ahead log of a stopped node.\n\n" +
			"  tidelock wal verify data/node1\n" +
			"  tidelock wal dump data/node1 --output json",
		Subcommands: []*cli.Command{
			command(s, "dump", "print all segments, batches and records", where+
				"  tidelock wal dump data/node1\n"+
				"  tidelock wal dump data/node1 --output json    (one line per record)", dump),
			command(s, "verify", "check every record", where+
				"  tidelock wal verify data/node1", verify),
		},
	}
}

func command(
	s program.Streams, name, usage, description string, run func(WALOptions) error,
) *cli.Command {
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: "DIR", Description: description,
		Flags: []cli.Flag{program.OutputFlag()},
		Action: func(c *cli.Context) (err error) {
			json, err := program.WantsJSON(c)
			switch {
			case err != nil:
				return err
			case c.NArg() != 1:
				return exit.Usagef("wal %s: wrong number of arguments: got %d, want DIR", name, c.NArg())
			}
			dir, err := find(c.Args().First())
			if err != nil {
				return err
			}
			for _, held := range []string{filepath.Dir(dir), dir} {
				if _, err := os.Stat(filepath.Join(held, "lock")); errors.Is(err, fs.ErrNotExist) {
					continue // it was never in use
				}
				lock, err := datadir.Lock(held)
				if err != nil {
					return err
				}
				defer lock.Close()
			}
			return run(WALOptions{s, dir, json})
		},
	}
}

// find returns the directory of the log: dir/wal, or dir itself.
func find(dir string) (string, error) {
	for _, candidate := range []string{filepath.Join(dir, "wal"), dir} {
		if found, _ := fs.Glob(os.DirFS(candidate), "*.wal"); len(found) > 0 {
			return candidate, nil
		}
	}
	return "", exit.Usagef("%s has no write-ahead log", dir)
}

// summary is the result of verify in JSON.
type summary struct {
	Segments   int            `json:"segments"`
	Batches    int            `json:"batches"`
	Records    int            `json:"records"`
	Bytes      int64          `json:"bytes"`
	Groups     []core.GroupID `json:"groups"`
	Closed     bool           `json:"closed"` // the node was shut down cleanly
	Unfinished string         `json:"unfinished,omitempty"`
}

func verify(o WALOptions) error {
	r, err := wal.Verify(vfs.OS(), o.Dir)
	if err != nil {
		return err
	}
	s := summary{r.Segments, r.Frames, r.Records, r.Bytes, r.Groups, r.Closed, ""}
	if r.Unfinished != nil {
		s.Unfinished = r.Unfinished.Error()
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, s)
	}
	quote.Fprintf(o.Out, "OK segments=%d batches=%d records=%d bytes=%d groups=%v closed=%v\n",
		s.Segments, s.Batches, s.Records, s.Bytes, s.Groups, s.Closed)
	if s.Unfinished != "" {
		quote.Fprintf(o.Out, "the last batch was incomplete when the node ended: %s\n", s.Unfinished)
	}
	return nil
}

func dump(o WALOptions) error {
	if !o.JSON {
		return wal.Dump(o.Out, vfs.OS(), o.Dir)
	}
	r, err := wal.Walk(vfs.OS(), o.Dir, func(i wal.Item) error {
		return connect.PrintJSON(o.Out, lineOf(i))
	})
	if err == nil && r.Unfinished != nil {
		err = connect.PrintJSON(o.Out, map[string]string{"unfinished": r.Unfinished.Error()})
	}
	return err
}

// line is a record in JSON, without the fields that its kind does not have.
type line struct {
	Segment string       `json:"segment"`
	Offset  int64        `json:"offset"`
	Batch   uint64       `json:"batch"`
	Record  string       `json:"record"`
	Group   core.GroupID `json:"group"`
	Entry   *entry       `json:"entry,omitempty"`
	Hard    *hard        `json:"hard,omitempty"`
	Start   *position    `json:"start,omitempty"`
	Last    *position    `json:"last,omitempty"`
	Meta    *meta        `json:"snapshot,omitempty"`
}

type position struct {
	Index core.Index `json:"index"`
	Term  core.Term  `json:"term"`
}

type entry struct {
	position
	Kind string `json:"kind"`
	Time int64  `json:"time"` // Unix ns
	Data []byte `json:"data"` // base64
}

type hard struct {
	Term   core.Term   `json:"term"`
	Vote   core.NodeID `json:"vote"`
	Commit core.Index  `json:"commit"`
}

type meta struct {
	position
	Time     int64  `json:"time"`
	Bytes    int64  `json:"bytes"`
	Checksum string `json:"checksum"`
	Members  string `json:"members"`
}

func lineOf(i wal.Item) line {
	l := line{Segment: i.Segment, Offset: i.Offset, Batch: i.Frame, Record: i.Kind, Group: i.Group}
	at := func(p *core.Position) *position {
		if p == nil {
			return nil
		}
		return &position{p.Index, p.Term}
	}
	l.Start, l.Last = at(i.Start), at(i.Last)
	if e := i.Entry; e != nil {
		l.Entry = &entry{*at(&e.Position), e.Kind.String(), e.Time, e.Data}
	}
	if h := i.Hard; h != nil {
		l.Hard = &hard{h.Term, h.Vote, h.Commit}
	}
	if m := i.Snapshot; m != nil {
		l.Meta = &meta{*at(&m.Position), m.Time, m.Size, fmt.Sprintf("%016x", m.Checksum),
			m.Membership.String()}
	}
	return l
}
