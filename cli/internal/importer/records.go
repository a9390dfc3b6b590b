package importer

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/rowfile"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// passing is how a command gets the value of an exported row if that is a record, a table with
// named fields. The first record of a file decides for all.
type passing uint8

const (
	undecided passing = iota
	whole             // save(id, order)
	byFields          // add(id, name, age)
)

// spread replaces the value among the fields of a row by its own fields, if the command takes
// those as parameters.
func (b *binder) spread(c *command, fields []field, line int) ([]field, error) {
	at := slices.IndexFunc(fields, func(f field) bool {
		return f.Name == rowfile.Value && !f.isIgnored && !f.isRenamed
	})
	if at < 0 || c.passing == whole {
		return fields, nil
	}
	record, isRecord := b.fieldsOf(fields[at].Value)
	switch {
	case !isRecord && c.passing == byFields:
		return nil, fmt.Errorf("value has no named fields for the parameters of %s, unlike the values "+
			"before it", c.Signature())
	case !isRecord:
		c.wholeAt = line
		return fields, nil
	case c.passing == undecided:
		if err := b.decide(c, fields, at, record, line); err != nil || c.passing != byFields {
			return fields, err
		}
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

// decide sets c.passing from a record, which is the value of fields[at]. It passes fields if one of
// them names a parameter that the rest of the row leaves free.
func (b *binder) decide(c *command, fields []field, at int, record []field, line int) error {
	free, target := c.freeParameters(fields, at)
	named, hasValue := 0, false
	isSteered := false // flags or other parameters show that the fields are meant
	for _, f := range record {
		isSteered = isSteered || f.isIgnored || f.isRenamed ||
			slices.Contains(c.Parameters, f.Name) && !slices.Contains(free, f.Name)
		if !f.isIgnored && slices.Contains(free, f.Name) {
			named++
			hasValue = hasValue || f.Name == rowfile.Value
		}
	}
	fits := target >= 0 && c.types[target].Accepts(jsonvalue.Plain(fields[at].Value))
	isCalledValue := target >= 0 && c.Parameters[target] == rowfile.Value
	// The only free parameter takes the whole record too, as it does in releases before 0.6.
	isUnclear := named > 0 && len(free) == 1 && fits && !isSteered
	switch {
	case c.Parameters == nil, c.IsVariadic && target < 0,
		isCalledValue && fits && (!hasValue || named == 1):
		c.passing = whole
	case isUnclear && len(record) > 1:
		c.passing = whole
		b.warn(c.Signature(), "line %d: value has more fields than %s has parameters, so the whole "+
			"table is passed as %s. If that is right, add --rename value=%[3]s; otherwise --ignore "+
			"value.FIELD", line, c.Signature(), free[0])
	case named > 0 && c.wholeAt > 0:
		return fmt.Errorf("the fields of value name parameters of %s, but the value in line %d has no "+
			"fields; import these rows apart, or pass each value whole with --rename value=PARAMETER",
			c.Signature(), c.wholeAt)
	case named > 0 || !fits || len(record) == 0 && len(free) > 1:
		c.passing = byFields
		if isUnclear {
			b.warn(c.Signature(), "line %d: the field value.%s is passed to %s. To pass the whole table "+
				"instead, add --rename value=%[2]s", line, free[0], c.Signature())
		}
	case len(record) == 0:
		c.wholeAt = line
	default:
		c.passing = whole
		if name := c.Parameters[target]; c.types[target].Accepts([]byte(zero)) {
			b.warn(c.Signature(), "line %d: no field of value, such as %.64q, names a parameter of "+
				"%s, so the whole table is passed as %s. If that is right, add --rename value=%[4]s; "+
				"otherwise --rename FIELD=PARAMETER", line, record[0].Name, c.Signature(), name)
		}
	}
	return nil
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
// free may be that of a field which this record lacks.
func (c *command) join(rest, record []field) ([]field, error) {
	leading := len(c.Parameters)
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
