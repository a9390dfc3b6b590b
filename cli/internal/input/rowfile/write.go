package rowfile

import (
	"bufio"
	"cmp"
	"io"
	"iter"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Rows are the rows of a collection. They can be read several times.
type Rows = iter.Seq2[scripting.SnapshotRow, error]

// Incomplete is the last line of an export that has failed. It is invalid in both formats.
const Incomplete = "\"this export is incomplete\n"

// The indexes of the fields in fieldsOf and fieldNames.
const (
	keyAt, valueAt, expiresAt = 2, 3, 4
	fieldCount                = 5
)

func fieldNames() [fieldCount]string { return [...]string{Map, Owner, Key, Value, Expires} }

func fieldsOf(r scripting.SnapshotRow) [fieldCount][]byte {
	return [...][]byte{r.Map, r.Owner, r.Key, r.Value, r.Expires}
}

// Layout says how to write rows. Only CSV depends on more than Format and IsBare.
type Layout struct {
	Format     Format
	IsBare     bool                   // the rows have only values, which stand for the whole row
	HasColumns bool                   // each field of a value that is a record gets a column
	Fields     []reserved.ExportField // the first of those columns
	HasMark    bool                   // a byte-order mark tells Excel of text that is not ASCII
}

// Write writes rows, and calls wrote after each, which may end the work by an error. It writes
// only whole rows.
func Write(w io.Writer, l Layout, rows Rows, wrote func() error) (err error) {
	out, appendRow := bufio.NewWriterSize(w, 64<<10), appendObject
	defer func() { err = cmp.Or(err, out.Flush()) }()
	if l.IsBare {
		appendRow = appendValue
	}
	if l.Format == CSV {
		t, err := tableOf(l, rows)
		if err != nil {
			return err
		}
		_, _ = out.Write(t.header()) // the next write reports the error
		appendRow = t.appendRow
	}
	var line []byte
	for row, err := range rows {
		if err == nil {
			line, err = appendRow(line[:0], row)
		}
		if err == nil {
			_, err = out.Write(line)
		}
		if err == nil {
			err = wrote()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendValue appends the value of a row as a line of JSON.
func appendValue(dst []byte, row scripting.SnapshotRow) ([]byte, error) {
	dst, err := jsonvalue.Append(dst, row.Value)
	return append(dst, '\n'), err
}

// appendObject appends a line of JSON.
func appendObject(dst []byte, row scripting.SnapshotRow) (_ []byte, err error) {
	names, before := fieldNames(), byte('{')
	for i, field := range fieldsOf(row) {
		if len(field) == 0 {
			continue
		}
		dst, before = append(append(append(dst, before, '"'), names[i]...), '"', ':'), ','
		if i == expiresAt {
			if text, ok := appendTime(append(dst, '"'), field); ok {
				dst = append(text, '"')
				continue
			}
		}
		if dst, err = jsonvalue.Append(dst, field); err != nil {
			return dst, err
		}
	}
	return append(dst, '}', '\n'), nil
}
