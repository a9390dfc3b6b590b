package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// delimiters may separate cells. The first one in the header does.
const delimiters = ",;\t|"

// maxColumns bounds the cells of a row, as in spreadsheets.
const maxColumns = 16384

// sheet is the state of a Reader of CSV. Package encoding/csv bounds no row, and does not say
// whether a cell had quotes.
type sheet struct {
	delimiter  byte
	headerLine int
	isPadded   bool // the header pads its names, so spaces around cells are trimmed
	columns    []column
	members    []*column // the columns for the fields of the value
	cells      []byte    // of the current row, one after the other
	ends       []int     // the end of each cell in cells
	label      []byte    // the first cell with text of the last row, cut to maxLabel+1 bytes
	labelLine  int

	valueColumn string // see Config
}

type column struct {
	name     string // empty: its cells must be empty
	suffix   string
	isMember bool   // its name begins with memberPrefix
	field    []byte // of such a column, in the current row; nil: none
}

// record reads the header, or else a row.
func (r *Reader) record(line []byte) error {
	if r.columns == nil {
		return r.header(line)
	}
	if bytes.HasPrefix(line, []byte("\ufeff")) {
		return errors.New("the line begins with a byte-order mark, as where two files were joined; " +
			"import them one by one")
	}
	if err := r.split(line); err != nil || len(r.cells) == 0 {
		return err
	}
	if len(r.ends) < len(r.columns) {
		return fmt.Errorf("the row has too few cells: %d, want %d", len(r.ends), len(r.columns))
	}
	r.label, r.labelLine = r.label[:0], r.row.Line
	for i := range r.ends {
		cell := r.cell(i)
		if text := bytes.TrimSpace(cell); len(r.label) == 0 {
			r.label = append(r.label, text[:min(len(text), maxLabel+1)]...)
		}
		if i < len(r.columns) && r.columns[i].name != "" {
			if err := r.field(&r.columns[i], cell); err != nil {
				return err
			}
		} else if len(bytes.TrimSpace(cell)) > 0 {
			return fmt.Errorf("cell %d, %.40q, has no name in the header, which is line %d; remove any "+
				"title above the names of the columns, and put text with %q in quotes", i+1, cell,
				r.headerLine, r.delimiter)
		}
	}
	return r.joinMembers()
}

// maxLabel bounds the text that may label a summary, in bytes.
const maxLabel = 64

// summary matches what spreadsheets and database shells write below a table.
var summary = quote.Pattern(`(?i)^((grand |sub-?|overall )?(totals?|sum)|average|` +
	`(gesamt|zwischen)?summe|gesamt(ergebnis)?|ergebnis|total g[eé]n[eé]ral|totale|totaal|somme|` +
	`suma|soma|summa|razem|итого|всего|合计|合計|总计|総計|\(\d+ rows?\))\s*(:|\(.*\))?$`)

// Summary returns the line and the label of the last row of CSV so far if it looks like a total,
// and else zero.
func (r *Reader) Summary() (line int, label string) {
	if len(r.label) > maxLabel || !summary().Match(r.label) {
		return 0, ""
	}
	return r.labelLine, string(r.label)
}

// field adds a cell to the row. An empty cell is no field, unless its column keeps empty text.
func (r *Reader) field(c *column, cell []byte) (err error) {
	from, isText := len(r.buf), c.suffix == "" || c.suffix == textSuffix
	switch c.field = nil; {
	case len(cell) == 0 && !r.keepsEmpty(c):
		return nil
	case isText:
		if len(cell) > 0 && cell[0] == '\'' && looksLikeFormula(string(cell)) {
			cell = cell[1:]
		}
		r.buf = value.AppendString(r.buf, cell)
	case IsRounded(cell):
		err = fmt.Errorf("a spreadsheet has rounded %q, and its last digits are lost; format the "+
			"column as text there, or write e in lower case if the number is exact", cell)
	case c.suffix == timeSuffix:
		r.buf, err = AppendMilliseconds(r.buf, string(cell))
	case cell[0] == '\'' && isLongInteger(cell[1:]):
		r.buf, err = ParseCell(r.buf, cell[1:], false)
	default:
		r.buf, err = ParseCell(r.buf, cell, r.row.HasSemicolons)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", c.name, err)
	case c.isMember:
		c.field = r.buf[from:]
	default:
		r.row.Fields = append(r.row.Fields, Field{c.name, r.buf[from:], isText})
	}
	return nil
}

func (r *Reader) keepsEmpty(c *column) bool {
	isValue := strings.EqualFold(c.name, Value) || strings.EqualFold(c.name, r.valueColumn)
	isWholeValue := isValue && c.suffix == "" && r.members == nil
	return isWholeValue || c.suffix == textSuffix
}

// roundedInteger matches an integer of 12 to 30 digits as a spreadsheet shows and saves it.
var roundedInteger = quote.Pattern(`^\s*-?[1-9]([.,]\d{1,14})?E\+0?(1[1-9]|2\d)\s*$`)

// IsRounded reports whether a cell may be an integer that has lost digits in a spreadsheet.
func IsRounded(cell []byte) bool {
	return len(cell) <= maxLabel && bytes.Contains(cell, []byte("E+")) && roundedInteger().Match(cell)
}

// IsBoolean reports whether a cell is true or false, in any case.
func IsBoolean(cell []byte) bool {
	return bytes.EqualFold(cell, []byte("true")) || bytes.EqualFold(cell, []byte("false"))
}

// ErrNotJSON is wrapped by the error of ParseCell for a cell with invalid syntax.
var ErrNotJSON = errors.New("not JSON")

// ParseCell appends the value of a cell that is JSON, or TRUE or FALSE of a spreadsheet. In a file
// with semicolons, a number may have a decimal comma.
func ParseCell(dst, cell []byte, hasSemicolons bool) ([]byte, error) {
	cell = bytes.TrimSpace(cell)
	if IsBoolean(cell) {
		return value.AppendBool(dst, len(cell) == len("true")), nil
	}
	const digits = "0123456789"
	number := bytes.TrimPrefix(cell, []byte("-"))
	if mark := bytes.Trim(number, digits); hasSemicolons && len(mark) == 1 &&
		(mark[0] == '.' || mark[0] == ',') {
		whole, fraction, _ := bytes.Cut(number, mark)
		if len(fraction) == 3 && len(whole) > 0 && len(whole) <= 3 && whole[0] != '0' {
			return dst, fmt.Errorf("%s is ambiguous in a file with semicolons; write %s0 for a fraction, "+
				"or %s", cell, cell, bytes.Replace(cell, mark, nil, 1))
		}
		cell = bytes.Replace(cell, mark, []byte("."), 1)
	}
	dst, err := jsonvalue.Exact(0).Parse(dst, cell)
	if e, ok := errors.AsType[*jsonvalue.SyntaxError](err); ok && e.IsInexact {
		what := "an integer of 2^53 or more"
		if e.IsRounded {
			what = fmt.Sprintf("more than %d significant digits", value.MaxDigits)
		}
		return dst, fmt.Errorf("%.40q has %s, which a number cannot hold exactly; keep it as text: "+
			"declare the parameter as string, add --type COLUMN=text, or, within JSON, put it in quotes",
			cell, what)
	} else if ok {
		return dst, fmt.Errorf("%.40q is %w, such as 1234.5, true or \"text\": %s", cell, ErrNotJSON,
			e.Reason)
	}
	return dst, err
}

// header reads the names of the columns, or the line "sep=;" by which Excel names the delimiter.
func (r *Reader) header(line []byte) error {
	rest, ok := bytes.CutPrefix(bytes.ToLower(bytes.Trim(line, `"`)), []byte("sep="))
	if ok && len(rest) == 1 {
		r.delimiter = rest[0]
		return nil
	}
	if r.delimiter == 0 {
		r.delimiter = delimiterOf(line)
	}
	r.headerLine, r.row.HasSemicolons = r.line, r.delimiter == ';'
	r.isPadded = bytes.Contains(line, []byte{r.delimiter, ' '}) ||
		bytes.Contains(line, []byte{' ', r.delimiter})
	if err := r.split(line); err != nil {
		return err
	}
	for i := range r.ends {
		c := columnOf(strings.TrimFunc(string(r.cell(i)), isBlank))
		isSame := func(o column) bool { return o.name == c.name }
		if c.name != "" && slices.ContainsFunc(r.columns, isSame) {
			return fmt.Errorf("the header has the column %.64q twice", c.name)
		}
		r.columns = append(r.columns, c)
	}
	for len(r.columns) > 0 && r.columns[len(r.columns)-1].name == "" {
		r.columns = r.columns[:len(r.columns)-1]
	}
	if len(r.columns) == 0 { // an empty row before the header
		r.columns = nil
	}
	r.findMembers()
	return nil
}

// Columns returns the names in the header of a CSV file, once it is read. Value stands for the
// columns of its fields.
func (r *Reader) Columns() (names []string) {
	for _, c := range r.columns {
		if r.format == CSV && c.name != "" && !c.isMember {
			names = append(names, c.name)
		}
	}
	if r.members != nil && !slices.Contains(names, Value) {
		names = append(names, Value)
	}
	return names
}

func isBlank(c rune) bool { return unicode.IsSpace(c) || plain.IsInvisible(c) }

// delimiterOf returns the first delimiter outside of quotes, or a comma.
func delimiterOf(header []byte) byte {
	isQuoted := false
	for _, c := range header {
		if isQuoted = isQuoted != (c == '"'); !isQuoted && strings.IndexByte(delimiters, c) >= 0 {
			return c
		}
	}
	return ','
}

func (r *Reader) cell(i int) []byte {
	if i == 0 {
		return r.cells[:r.ends[0]]
	}
	return r.cells[r.ends[i-1]:r.ends[i]]
}

// split reads the cells of the row that begins with a line.
func (r *Reader) split(line []byte) (err error) {
	r.cells, r.ends = r.cells[:0], r.ends[:0]
	for more := true; more; r.ends = append(r.ends, len(r.cells)) {
		if len(r.ends) == maxColumns {
			return fmt.Errorf("the row has more than %d cells", maxColumns)
		}
		if r.isPadded {
			line = bytes.TrimLeft(line, " ")
		}
		isQuoted := len(line) > 0 && line[0] == '"'
		if isQuoted {
			if line, err = r.quoted(line[1:]); err != nil {
				return err
			}
		}
		var cell []byte
		cell, line, more = bytes.Cut(line, []byte{r.delimiter})
		if isQuoted || r.isPadded {
			cell = bytes.TrimRight(cell, " ")
		}
		if isQuoted && len(cell) > 0 {
			return fmt.Errorf(`%.20q follows a closing quote; within quotes, write " as ""`, cell)
		}
		r.cells = append(r.cells, cell...)
	}
	return nil
}

// quoted reads a cell after its first quote, and returns what follows the last in its line.
func (r *Reader) quoted(line []byte) (rest []byte, err error) {
	for len(r.cells) <= maxRow {
		text, after, found := bytes.Cut(line, []byte(`"`))
		switch r.cells = append(r.cells, text...); {
		case !found:
			r.cells = append(r.cells, r.end...)
			if line, err = r.scan(); err == io.EOF {
				return nil, errors.New("a quote is not closed; is the file complete?")
			} else if err != nil {
				return nil, err
			}
		case len(after) > 0 && after[0] == '"':
			r.cells, line = append(r.cells, '"'), after[1:]
		default:
			return after, nil
		}
	}
	return nil, fmt.Errorf("%w; is a quote not closed?", errTooLong())
}
