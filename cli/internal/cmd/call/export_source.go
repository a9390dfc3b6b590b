package call

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxAttempts bounds the exports that are begun because the node has ended the one before.
const maxAttempts = 3

// source has the rows of a collection in one state.
type source struct {
	reserved.ExportHead
	rows   rowfile.Rows
	isBare bool // see rowfile.Layout
}

// check returns an error unless the state includes an entry. A resync may have set it back.
func (s source) check(atLeast core.Index) error {
	if s.Index < atLeast {
		return fmt.Errorf("%w: the node fell back to entry %d during the export, which needs entry %d",
			client.ErrBackup, s.Index, atLeast)
	}
	return nil
}

// passesOf returns how often rowfile.Write reads the rows.
func passesOf(f rowfile.Format) int {
	if f == rowfile.CSV {
		return 2
	}
	return 1
}

// run exports the collection. It begins again if the node ends the export, unless rows have gone to
// standard output.
func (o options) run(ctx context.Context) (result exported, err error) {
	defer o.meter.Clear()
	if o.snapshot != "" {
		return o.fromBackup(ctx)
	}
	if o.isQuery {
		err = o.past.Query(ctx, func(at connect.Options) (err error) {
			result, err = o.fromQuery(ctx, at)
			return err
		})
		return result, err
	}
	if !o.past.IsZero() {
		asked := core.BackupRequest{
			Format: reserved.ExportsFields, Collection: o.collection, Passes: passesOf(o.format),
		}
		err = o.past.Export(ctx, asked, func(in io.Reader) (err error) {
			result, err = o.fromStream(ctx, in, new(core.Index))
			return err
		})
		return result, err
	}
	s, err := o.Open()
	if err != nil {
		return result, err
	}
	defer s.Close()
	for range maxAttempts {
		result, err = o.fromNode(ctx, s)
		if !errors.Is(err, client.ErrBackup) || o.file == "-" && result.hasBegun {
			break
		}
	}
	return result, err
}

// fromNode writes the rows that a node serves, while they arrive.
func (o options) fromNode(ctx context.Context, s *connect.Session) (exported, error) {
	receiving, cancel := context.WithCancel(ctx)
	b := newBuffer(receiving)
	defer b.close()
	defer cancel()
	var atLeast core.Index // set before b has data
	go func() {            // ends with receiving
		b.closeWrite(s.Export(receiving, b, o.collection, passesOf(o.format),
			func(i core.Index) { atLeast = i }))
	}()
	return o.fromStream(ctx, b, &atLeast)
}

// fromStream writes the rows of a stream. Their state must include the entry atLeast, which is read
// once the stream has begun.
func (o options) fromStream(
	ctx context.Context, in io.Reader, atLeast *core.Index,
) (exported, error) {
	r, err := reserved.ReadExport(in)
	if err != nil {
		return exported{}, err
	}
	passes := 0
	from := source{ExportHead: r.ExportHead}
	from.rows = func(yield func(scripting.SnapshotRow, error) bool) {
		passes++
		r.Pass(func(f reserved.ExportedRow, err error) bool {
			row := scripting.SnapshotRow{Map: f[0], Owner: f[1], Key: f[2], Value: f[3], Expires: f[4]}
			return yield(row, err)
		})
	}
	if err := from.check(*atLeast); err != nil {
		return exported{}, err
	}
	result, err := o.write(ctx, from)
	if err == nil {
		_, _ = io.Copy(io.Discard, in) // the node frees its place at the request after the last piece
	}
	result.hasBegun = result.Rows > 0 || passes > 1 // the second pass follows a header
	return result, err
}
