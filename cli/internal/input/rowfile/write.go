package rowfile

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"iter"
	"unicode"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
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

// Write writes rows, and calls wrote after each, which may end the work by an error. It writes
// only whole rows.
func Write(w io.Writer, f Format, rows Rows, wrote func() error) (err error) {
	out, appendRow := bufio.NewWriterSize(w, 64<<10), appendObject
	defer func() { err = cmp.Or(err, out.Flush()) }()
	if f == CSV {
		t, err := tableOf(rows)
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

// table has the columns of a CSV file.
type table struct {
	isUsed, isJSON [fieldCount]bool
	cell           []byte
}

// tableOf chooses the columns. One is text if all its fields are safe and read back unchanged.
func tableOf(rows Rows) (*table, error) {
	t, isEmpty := new(table), true
	for row, err := range rows {
		if err != nil {
			return nil, err
		}
		isEmpty = false
		for i, field := range fieldsOf(row) {
			if len(field) == 0 {
				continue
			}
			t.isUsed[i] = true
			if t.isJSON[i] || i == expiresAt {
				continue
			}
			text, isString := TextOf(field)
			mayBeEmpty := i == valueAt && len(row.Key) > 0 // other empty cells are missing fields
			t.isJSON[i] = !isString || !isPlain(text) || len(text) == 0 && !mayBeEmpty ||
				hiddenFormula(text) >= 0
		}
	}
	if isEmpty {
		t.isUsed[keyAt], t.isUsed[valueAt] = true, true
	}
	return t, nil
}

// isPlain reports whether text is UTF-8 without control characters but tabs and line feeds, and
// without a byte-order mark.
func isPlain(text []byte) bool {
	return utf8.Valid(text) && !bytes.ContainsFunc(text, func(c rune) bool {
		return unicode.IsControl(c) && c != '\t' && c != '\n' || c == '\ufeff'
	})
}

func (t *table) header() (line []byte) {
	for i, name := range fieldNames() {
		if t.isJSON[i] {
			name += jsonSuffix
		}
		if t.isUsed[i] {
			line = append(append(line, name...), ',')
		}
	}
	return append(line[:len(line)-1], '\n')
}

func (t *table) appendRow(dst []byte, row scripting.SnapshotRow) (_ []byte, err error) {
	from := len(dst)
	for i, field := range fieldsOf(row) {
		if !t.isUsed[i] {
			continue
		}
		if err := t.format(i, field); err != nil {
			return dst, err
		}
		// Without a split at commas, -1,2+3 is one cell and a formula; -1,"2+3" is none.
		followsMinus := len(dst) > from && dst[from] == '-' && len(t.cell) > 0
		dst = append(appendCell(dst, t.cell, followsMinus), ',')
	}
	return append(dst[:len(dst)-1], '\n'), nil
}

// format sets cell to the field of a column. JSON needs no apostrophe: only a number begins with -.
func (t *table) format(column int, field []byte) (err error) {
	ok := false
	switch t.cell = t.cell[:0]; {
	case len(field) == 0:
	case column == expiresAt:
		if t.cell, ok = appendTime(t.cell, field); !ok {
			t.cell, err = jsonvalue.Append(t.cell, field)
		}
	case t.isJSON[column]:
		if t.cell, err = jsonvalue.Append(t.cell, field); hiddenFormula(t.cell) >= 0 {
			t.cell = bytes.ReplaceAll(t.cell, []byte(";"), []byte(`\u003b`)) // only strings have them
		}
	default:
		text, _ := TextOf(field)
		if looksLikeFormula(string(text)) && !negativeNumber().Match(text) {
			t.cell = append(t.cell, '\'')
		}
		t.cell = append(t.cell, text...)
	}
	return err
}

// appendCell appends a cell, in quotes if a reader with any of the delimiters could alter it.
func appendCell(dst, cell []byte, needsQuotes bool) []byte {
	if !needsQuotes && !bytes.ContainsAny(cell, delimiters+"\"\n") &&
		len(bytes.TrimSpace(cell)) == len(cell) {
		return append(dst, cell...)
	}
	dst = append(dst, '"')
	for _, c := range cell {
		dst = append(dst, c)
		if c == '"' {
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
