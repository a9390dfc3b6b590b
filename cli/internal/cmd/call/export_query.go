package call

import (
	"context"
	"errors"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// fromQuery exports the list that a query returns.
func (o options) fromQuery(ctx context.Context, at connect.Options) (exported, error) {
	d, err := describe.Fetch(ctx, at)
	if _, isRefused := errors.AsType[*core.Failure](err); err != nil && !isRefused {
		return exported{}, err
	}
	s, err := at.Open()
	if err != nil {
		return exported{}, err
	}
	defer s.Close()
	var reply client.Reply
	described := func() (core.Description, error) { return d, nil }
	err = calltext.Try(connect.Query(o.collection), o.args, described, func(c connect.Call) error {
		data, err := s.Encode(ctx, c)
		if err == nil {
			_, reply, err = s.Ask(ctx, c.Kind, data)
		}
		return err
	})
	if err != nil {
		return exported{}, err
	}
	from, ok := sourceOf(reply.Value)
	if !ok {
		return exported{}, exit.Usagef("%s has returned no list, so it has no rows to export; "+
			"tidelock query prints any result", o.collection)
	}
	f, _ := d.Find(o.collection, true)
	from.Index = reply.Index
	from.Fields = fieldsOf(valuetype.NamesOf(d.Named).OrAny(f.Result.Type), from.isBare)
	return o.write(ctx, from)
}

// sourceOf returns the rows of an encoded list. If each element is a key and a value, as range
// returns them, they are exported like the rows of a collection.
func sourceOf(list []byte) (s source, ok bool) {
	r := value.NewReader(list)
	head, err := r.Next()
	if err != nil || head.Kind != value.Array {
		return s, false
	}
	whole, pairs := make([]scripting.SnapshotRow, head.Len), []scripting.SnapshotRow(nil)
	for i := range whole {
		from := r.Pos()
		_ = r.Skip() // Session.Ask has decoded it
		whole[i].Value = list[from:r.Pos()]
		if pair, ok := pairOf(whole[i].Value); ok {
			pairs = append(pairs, pair)
		}
	}
	rows := whole
	if s.Count, s.isBare = int64(head.Len), head.Len == 0 || len(pairs) < head.Len; !s.isBare {
		rows = pairs
	}
	s.rows = func(yield func(scripting.SnapshotRow, error) bool) {
		for i := 0; i < len(rows) && yield(rows[i], nil); {
			i++
		}
	}
	return s, true
}

// pairOf returns the row for an encoded list of a key and a value.
func pairOf(encoded []byte) (row scripting.SnapshotRow, ok bool) {
	r := value.NewReader(encoded)
	head, _ := r.Next() // as in sourceOf
	from := r.Pos()
	key, _ := r.Next()
	row = scripting.SnapshotRow{Key: encoded[from:r.Pos()], Value: encoded[r.Pos():]}
	return row, head.Kind == value.Array && head.Len == 2 &&
		(key.Kind == value.String || key.Kind == value.Number)
}

// fieldsOf returns the fields that the type of a query's result declares for its rows.
func fieldsOf(result *valuetype.Type, isBare bool) []reserved.ExportField {
	for _, list := range result.Resolved() {
		shape := list.Shape()
		if shape.Element == nil || shape.Key != nil {
			continue
		}
		if pair := shape.Element.Shape().Tuple; len(pair) == 2 && !isBare {
			return scripting.ExportFields(pair[1])
		}
		return scripting.ExportFields(shape.Element)
	}
	return nil
}
