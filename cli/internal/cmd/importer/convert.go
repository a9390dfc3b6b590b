package importer

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Encoded values that show what a type accepts.
const zero, yes, emptyText = "\x00", "\xc3", "\xa0"

// convert returns the argument for a field. The text of a cell is read as JSON if --type says so,
// or if the type of the parameter allows no such text. An expiry time or a tidelock.Time becomes
// milliseconds.
func (b *binder) convert(f field, t *valuetype.Type, row *rowfile.Row) (_ []byte, err error) {
	text, isText := rowfile.TextOf(f.Value)
	from := len(b.buf)
	switch {
	case !isText && f.as == asText:
		return nil, errors.New("--type says text, but the file has another JSON value here")
	case !isText || f.as == asText:
		return f.Value, nil
	case f.as == asNumber:
		return b.parse(text, b.number, row)
	case f.as == asJSON:
		return b.parse(text, b.anything, row)
	case f.IsCell && isRounded(text, t):
		return nil, fmt.Errorf("a spreadsheet has rounded %q, and its last digits are lost; format the "+
			"column as text there and export it again, or add --type %s or --type %s if it is exact", text,
			quote.Shell(f.column+"="+asNumber), quote.Shell(f.column+"="+asText))
	case isExpires(f.Name) && !f.isInner && t.Accepts([]byte(zero)),
		t.IsTime() && !t.Accepts(f.Value):
		b.buf, err = rowfile.AppendMilliseconds(b.buf, string(text))
		return b.buf[from:], err
	case !f.IsCell:
		return f.Value, nil
	case t.Accepts(f.Value):
		b.checkText(f, text, t, row.Line)
		return f.Value, nil
	}
	return b.parse(text, t, row)
}

// parse returns the value of a cell that must have a type.
func (b *binder) parse(text []byte, t *valuetype.Type, row *rowfile.Row) (_ []byte, err error) {
	from := len(b.buf)
	if b.buf, err = rowfile.ParseCell(b.buf, text, row.HasSemicolons); err != nil {
		return nil, errCell(t, text, err)
	}
	if !t.Accepts(jsonvalue.Plain(b.buf[from:])) {
		return nil, fmt.Errorf("want %v, got %.40q", t, text)
	}
	return b.buf[from:], nil
}

// errCell explains the error of ParseCell. It mentions JSON only if the cell may be meant as that.
func errCell(t *valuetype.Type, text []byte, err error) error {
	switch {
	case !errors.Is(err, rowfile.ErrNotJSON) || bytes.ContainsAny(text, "{[") || t.String() == "any":
	case t.Accepts([]byte(zero)):
		return fmt.Errorf("want %v, got %.40q; write only digits, a sign and a decimal point, "+
			"without a unit, leading zeros or thousands separators", t, text)
	case t.Accepts([]byte(yes)):
		return fmt.Errorf("want %v, got %.40q; write true or false", t, text)
	}
	return fmt.Errorf("want %v: %w", t, err)
}

// spreadsheetNumber matches a number as people and spreadsheets write it.
var spreadsheetNumber = quote.Pattern(`^[-+−(]?(\p{Sc}\p{Zs}?)?-?` +
	`((\d+|\d{1,3}([.,'’\p{Zs}]\d{3})+)([.,]\d*)?|[.,]\d+)([eE][-+]?\d+)?(\p{Zs}?[%\p{Sc}])?\)?$`)

// isRounded reports whether a cell may be an id that has lost digits. A parameter that takes
// fractions and no text gets a measurement.
func isRounded(text []byte, t *valuetype.Type) bool {
	return rowfile.IsRounded(text) &&
		(t.Accepts([]byte(emptyText)) || !t.Accepts(value.AppendNumber(nil, 0.5)))
}

// maxNumber bounds the text that may be a number, in bytes.
const maxNumber = 40

// checkText warns of the first cell of a column that is passed as text, although it reads as a
// number or a boolean and the parameter would take that too. To convert it would change the rows
// of an export, and codes such as 007.
func (b *binder) checkText(f field, text []byte, t *valuetype.Type, line int) {
	if text = bytes.TrimSpace(text); len(text) > maxNumber || b.warned[f.column] {
		return
	}
	what, as := "a number", asNumber
	switch isBoolean := rowfile.IsBoolean(text); {
	case isBoolean && t.Accepts([]byte(yes)):
		what, as = "a boolean", asJSON
	case isBoolean || !spreadsheetNumber().Match(text) || !t.Accepts([]byte(zero)):
		return
	}
	b.asText = append(b.asText, f.column)
	b.warn(f.column, "line %d: the column %.64q is imported as text, although %q looks like %s. To "+
		"convert it, add --type %s or declare the type of the parameter; if it is text, add --type %s",
		line, f.column, text, what, quote.Shell(f.column+"="+as), quote.Shell(f.column+"="+asText))
}
