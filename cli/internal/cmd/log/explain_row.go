package log

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// exactRow makes a search look for one row. Unlike the key of blame, 7 is not "7".
type exactRow struct {
	collection string
	key, owner any // an int64 or a string; nil: no owner

	owners string                // the collection of the owner
	moves  map[string]core.Index // the last entry that gave the owner's key the rows of another key
}

// findEntry sets the options for the entry that last wrote the row in the flags.
func (o *explainOptions) findEntry(env connect.Env, c *cli.Context) (err error) {
	row, err := rowInFlags(c)
	if err != nil {
		return err
	}
	parse, dir := connect.Parse, c.Args().First()
	if dir != "" {
		parse = connect.ParseLocal
	}
	if o.Options, err = parse(env, c, 0, 1); err != nil {
		return err
	}
	if o.source, err = source.Of(c, env, dir, &o.Options); err != nil {
		return err
	}
	if dir != "" && program.Said(c, "target") {
		return exit.Usagef("--target is for running nodes, not for %s", dir)
	}
	options := Options{
		Options: o.Options, source: o.source, Collection: row.collection, again: o.again,
	}
	find := func(ctx context.Context, options Options, log *source.Log) (err error) {
		o.index, err = row.lastWrite(ctx, options, log)
		return err
	}
	return report(o.Options, options.read(c.Context, find))
}

func rowInFlags(c *cli.Context) (r *exactRow, err error) {
	r = &exactRow{collection: c.String("collection"), key: "", moves: map[string]core.Index{}}
	if r.collection == "" {
		return nil, exit.Usagef("--key and --owner need --collection")
	}
	if c.IsSet("key") {
		r.key, err = parseKey("key", c.String("key"))
	}
	if c.IsSet("owner") && err == nil {
		r.owner, err = parseKey("owner", c.String("owner"))
	}
	return r, err
}

// parseKey reads a key as an argument of a call is read.
func parseKey(flag, word string) (key any, _ error) {
	encoded, err := jsonvalue.Literal(nil, []byte(word))
	if err == nil {
		key, err = value.ToAny(encoded)
	}
	switch key.(type) {
	case int64, string:
		return key, err
	}
	return nil, exit.Usagef("--%s must be an integer or a string, got %.40q", flag, word)
}

// lastWrite returns the index of the last entry that wrote or deleted the row.
func (r *exactRow) lastWrite(ctx context.Context, o Options, log *source.Log) (core.Index, error) {
	clear(r.moves) // of an earlier attempt
	d := &search{options: o, log: log, row: r}
	if err := d.run(ctx); err != nil {
		return 0, err
	}
	index := r.moves[r.owners]
	if len(d.found) > 0 && d.found[0].Entry != nil {
		index = max(index, d.found[0].Entry.Index)
	}
	switch {
	case index > 0:
		return index, nil
	case !d.hasCollection:
		return 0, &core.Failure{Code: "not_found",
			Message: "the script has no collection " + r.collection}
	}
	return 0, &core.Failure{Code: "not_found", Message: fmt.Sprintf("no entry from %d to %d has "+
		"written this row of %s, and the log has no earlier ones%s", d.from+1, d.to, r.collection,
		d.further())}
}

// observe notes a write that moves rows to the owner, and reports whether the write has that owner.
func (r *exactRow) observe(index core.Index, w scripting.Write) bool {
	if w.From != nil && w.Key == r.owner {
		r.moves[w.Collection] = max(r.moves[w.Collection], index)
	}
	return w.Owner == r.owner
}

// findOwners asks the machine for the collection of the owner.
func (r *exactRow) findOwners(m *scripting.Machine) error {
	query, err := scripting.EncodeCall(reserved.Rows, r.collection, "", "", 1, "", "key", false, 0,
		"", "", "")
	if err != nil {
		return err
	}
	result := m.Query(query)
	if result.Failure != nil { // the script no longer declares the collection
		return nil
	}
	page, err := govalue.Decode[struct {
		About struct {
			Of string `msgpack:"of"`
		} `msgpack:"about"`
	}](result.Value)
	switch r.owners = page.About.Of; {
	case r.owners != "" && r.owner == nil:
		err = cmp.Or(err, exit.Usagef("the rows of %s are within those of %s; name one with --owner",
			r.collection, r.owners))
	case r.owners == "" && r.owner != nil:
		err = cmp.Or(err, exit.Usagef("the rows of %s have no owner", r.collection))
	}
	return err
}
