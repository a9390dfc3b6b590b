package script

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// suspectsPage is the number of rows that one query reads.
const suspectsPage = 1000

func suspectsCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "suspects", Usage: "list rows that may have lost keys before an upgrade",
		Description: "If a list has as many holes as it has other keys, language version 6 drops\n" +
			"those keys and stores null in the holes. This command reads all rows and prints those\n" +
			"that have null in a list. A script can also store such a null on purpose. A row that\n" +
			"has lost keys and whose holes were filled since is not found. The rows are read page\n" +
			"by page, while commands continue. A nested row is followed by the key of its owner.\n\n" +
			"  tidelock script suspects",
		Flags: connect.QueryFlags(),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			return withSession(o, func(s session) error { return s.listSuspects(c.Context, o) })
		}),
	}
}

// listSuspects prints each suspect row on a line, and then the counts.
func (s session) listSuspects(ctx context.Context, o connect.Options) error {
	rows, suspects := 0, 0
	err := s.eachRow(ctx, func(collection string, key, value, owner any) error {
		rows++
		if !hasHole(value) {
			return nil
		}
		row, text := map[string]any{"collection": collection, "key": key}, connect.JSON(key)
		if owner != nil {
			row["owner"], text = owner, text+" within "+connect.JSON(owner)
		}
		suspects++
		if o.JSON {
			return connect.PrintValue(o.Out, true, row)
		}
		_, err := quote.Fprintf(o.Out, "%s\t%s\n", collection, text)
		return err
	})
	if err != nil {
		return err
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, map[string]int{"rows": rows, "suspects": suspects})
	}
	_, err = fmt.Fprintf(o.Out, "%d of %d rows have null in a list\n", suspects, rows)
	return err
}

// rowFunc takes a row, and the key of its owner or nil.
type rowFunc func(collection string, key, value, owner any) error

// eachRow calls f for the rows of all collections.
func (s session) eachRow(ctx context.Context, f rowFunc) error {
	data, err := scripting.EncodeCall(reserved.Collections)
	if err != nil {
		return err
	}
	collections, _, err := connect.AskFor[[]struct {
		Name string `msgpack:"name"`
	}](ctx, s.Session, core.RequestQuery, data)
	for i := 0; err == nil && i < len(collections); i++ {
		err = s.eachRowOf(ctx, collections[i].Name, f)
	}
	return err
}

// rowsPage is the answer to reserved.Rows.
type rowsPage struct {
	Rows   [][2]any `msgpack:"rows"` // each key and value
	Owners []any    `msgpack:"owners"`
	Next   *string  `msgpack:"next"`
}

func (s session) eachRowOf(ctx context.Context, name string, f rowFunc) error {
	for cursor := new(""); cursor != nil; {
		data, err := scripting.EncodeCall(reserved.Rows, name, "", *cursor, suspectsPage)
		if err != nil {
			return err
		}
		page, _, err := connect.AskFor[rowsPage](ctx, s.Session, core.RequestQuery, data)
		owners := append(page.Owners, make([]any, len(page.Rows))...)
		for i := 0; err == nil && i < len(page.Rows); i++ {
			err = f(name, page.Rows[i][0], page.Rows[i][1], owners[i])
		}
		if err != nil {
			return err
		}
		cursor = page.Next
	}
	return nil
}

// hasHole reports whether a decoded value has nil in a list, at any depth.
func hasHole(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, func(e any) bool { return e == nil || hasHole(e) })
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasHole)
	case map[any]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasHole)
	}
	return false
}
