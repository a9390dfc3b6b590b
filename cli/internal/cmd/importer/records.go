package importer

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// passing is how a command gets the values of exported rows. It is the same for all rows of a file;
// see survey.
type passing uint8

const (
	whole    passing = iota // save(id, order)
	byFields                // add(id, name, age); each value is a record, a table with named fields
)

// valueAt returns the index of the value of an exported row, or -1 if it has none or a flag says
// what to do with it.
func valueAt(fields []field) int {
	return slices.IndexFunc(fields, func(f field) bool {
		return f.Name == rowfile.Value && !f.isIgnored && !f.isRenamed
	})
}

// isNull reports whether a field is null, as a cell of JSON can be.
func isNull(f field) bool { return len(f.Value) == 1 && f.Value[0] == msgpack.CodeNil }

// spread replaces the value among the fields of a row by its own fields, if the command takes
// those as parameters.
func (b *binder) spread(c *command, fields []field) ([]field, error) {
	if c.passing == whole {
		return fields, nil
	}
	at := valueAt(fields)
	if at < 0 {
		return fields, nil
	}
	record, isRecord := b.fieldsOf(fields[at].Value)
	if !isRecord && !isNull(fields[at]) {
		return nil, fmt.Errorf("the field value must be an object with the parameters of %s",
			c.Signature())
	}
	return c.join(slices.Delete(fields, at, at+1), record)
}

// fieldsOf returns the fields of a record, or of an empty table, until the next call.
func (b *binder) fieldsOf(encoded []byte) (_ []field, isRecord bool) {
	r := value.NewReader(encoded)
	head, _ := r.Next() // it was just encoded
	if head.Kind != value.Map {
		return nil, head.Kind == value.Array && head.Len == 0
	}
	b.record = b.record[:0]
	for range head.Len {
		name, _ := r.Next()
		from := r.Pos()
		if err := r.Skip(); err != nil || name.Kind != value.String {
			return nil, false
		}
		if encoded[from] == msgpack.CodeNil {
			continue
		}
		column := innerPrefix + string(name.Bytes)
		f := b.columns.apply(rowfile.Field{
			Name: column[len(innerPrefix):], Value: encoded[from:r.Pos()],
		}, column)
		f.isInner = true
		b.record = append(b.record, f)
	}
	return b.record, true
}

// freeParameters returns the parameters that the fields of a row other than number at leave free,
// except that for an expiry time, and the index of the one for a whole value, or -1.
func (c *command) freeParameters(fields []field, at int) (free []string, target int) {
	free = slices.DeleteFunc(slices.Clone(c.Parameters), isExpires)
	unnamed := 0
	for i, f := range fields {
		switch n := slices.Index(free, f.Name); {
		case i == at || f.isIgnored:
		case n >= 0:
			free = slices.Delete(free, n, n+1)
		case isIdentity(f):
			unnamed++
		}
	}
	switch free = free[min(unnamed, len(free)):]; {
	case slices.Contains(free, rowfile.Value):
		return free, slices.Index(c.Parameters, rowfile.Value)
	case len(free) == 0:
		return nil, -1
	}
	return free, slices.Index(c.Parameters, free[0])
}

// isIdentity reports whether a field is the key or the owner of an exported row.
func isIdentity(f field) bool {
	return !f.isInner &&
		(strings.EqualFold(f.Name, rowfile.Key) || strings.EqualFold(f.Name, rowfile.Owner))
}

// join returns the rest of a row with the fields of its record. The owner and the key fill the
// parameters before those of the fields, or must equal one of the fields. A later parameter that is
// free may be that of a field which this record lacks, and so may one that other records claim.
func (c *command) join(rest, record []field) ([]field, error) {
	leading := len(c.Parameters) - c.claimed
	for _, f := range record {
		if at := slices.Index(c.Parameters, f.Name); at >= 0 && !f.isIgnored {
			leading = min(leading, at)
		}
	}
	joined := rest[:0]
	for _, f := range rest {
		isNamed := slices.Contains(c.Parameters, f.Name)
		isEqual := func(o field) bool {
			return !o.isIgnored && bytes.Equal(o.Value, f.Value) && (!isNamed || o.Name == f.Name)
		}
		switch {
		case f.isIgnored || !isNamed && !isIdentity(f):
		case !isNamed && leading > 0:
			leading--
		case slices.ContainsFunc(record, isEqual):
			continue
		case !isNamed:
			return nil, c.noParameter(f)
		}
		joined = append(joined, f)
	}
	return append(joined, record...), nil
}
