package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// maxMembers bounds the columns for the fields of records. More are the keys of dictionaries.
const maxMembers = 1024

// ErrNoColumns is wrapped by the error of Write for rows whose fields cannot be columns.
var ErrNoColumns = errors.New("export them as JSON lines")

// memberName matches the names that read back unchanged from a header, and are no formula.
var memberName = quote.Pattern(`^[\pL\pN_]([\pL\pM\pN_ -]{0,254}[\pL\pM\pN_-])?$`)

// table has the columns of a CSV file that is written.
type table struct {
	Layout
	fixed   [fieldCount]heading
	members []*heading
	byName  map[string]*heading

	records, others int  // the rows whose fields are columns, and the rest
	hasAccents      bool // some text is not ASCII
	cell            []byte
}

// heading is a column. It is text if all its fields are safe and read back unchanged.
type heading struct {
	name           string
	isJSON, isTime bool
	hasEmpty       bool   // a field is the empty string
	count          int    // the rows that have the field
	field          []byte // of the current row
}

// tableOf chooses the columns.
func tableOf(l Layout, rows Rows) (*table, error) {
	t := &table{Layout: l, byName: map[string]*heading{}}
	for i, name := range fieldNames() {
		t.fixed[i] = heading{name: name, isTime: i == expiresAt}
	}
	for _, f := range l.Fields {
		if memberName().MatchString(f.Name) && l.HasColumns { // another is refused if a row has it
			t.addMember(f.Name).isTime = f.IsTime
		}
	}
	declared := len(t.members)
	for row, err := range rows {
		if err == nil {
			err = t.survey(row)
		}
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(t.members[declared:], func(a, b *heading) int {
		return strings.Compare(a.name, b.name)
	})
	return t, t.settle()
}

func (t *table) addMember(name string) *heading {
	h := &heading{name: name}
	t.members, t.byName[name] = append(t.members, h), h
	t.hasAccents = t.hasAccents || !isASCII([]byte(name))
	return h
}

// load copies the fields of a row into their columns. It reports whether the value is a record.
func (t *table) load(row scripting.SnapshotRow) (isRecord bool, _ error) {
	for i, field := range fieldsOf(row) {
		t.fixed[i].field = field
	}
	for _, h := range t.members {
		h.field = nil
	}
	r := value.NewReader(row.Value)
	head, _ := r.Next() // after an error, a token has the kind Nil
	if !t.HasColumns || head.Kind != value.Map || head.Len == 0 {
		return false, nil
	}
	for range head.Len {
		name, _ := r.Next()
		from := r.Pos()
		if err := r.Skip(); err != nil {
			return false, err
		}
		h := t.byName[string(name.Bytes)]
		switch {
		case name.Kind != value.String:
			return false, fmt.Errorf("a row has the number %v as the name of a field; %w", name.Number,
				ErrNoColumns)
		case h != nil:
		case !memberName().Match(name.Bytes):
			return false, fmt.Errorf("a row has the field %.64q, but the name of a column has only "+
				"letters, digits, spaces, _ and -; %w", name.Bytes, ErrNoColumns)
		case len(t.members) == maxMembers:
			return false, fmt.Errorf("the rows have more than %d fields; %w", maxMembers, ErrNoColumns)
		default:
			h = t.addMember(string(name.Bytes))
		}
		h.field = row.Value[from:r.Pos()]
	}
	t.fixed[valueAt].field = nil
	return true, nil
}

// survey takes note of the fields of a row.
func (t *table) survey(row scripting.SnapshotRow) error {
	isRecord, err := t.load(row)
	if isRecord {
		t.records++
	} else {
		t.others++
	}
	isBlank := true // a reader skips such a row
	for h := range t.columns {
		if len(h.field) > 0 {
			isBlank = t.note(h) && isBlank
		}
	}
	for h := range t.columns {
		if isBlank && len(h.field) > 0 {
			h.isJSON = true
		}
	}
	return err
}

// note takes note of the field of a column, and reports whether it is the empty string.
func (t *table) note(h *heading) (isEmpty bool) {
	h.count++
	t.hasAccents = t.hasAccents || hasAccents(h.field)
	if h.isTime {
		t.cell, h.isTime = appendTime(t.cell[:0], h.field)
	}
	text, isString := TextOf(h.field)
	h.isJSON = h.isJSON || !isString || !isPlain(text) || hiddenFormula(text) >= 0
	isEmpty = isString && len(text) == 0
	h.hasEmpty = h.hasEmpty || isEmpty
	return isEmpty
}

// settle decides what the empty cells of each column mean: the empty string only if no row lacks
// the field.
func (t *table) settle() error {
	if t.IsBare && t.records > 0 && t.others > 0 {
		return fmt.Errorf("only some rows are tables with fields; %w", ErrNoColumns)
	}
	for i := range t.fixed {
		if h := &t.fixed[i]; i == valueAt {
			h.isJSON = h.isJSON || len(t.members) > 0
		} else {
			h.isJSON = h.isJSON || h.hasEmpty
		}
	}
	for _, h := range t.members {
		isNamedValue := t.IsBare && strings.EqualFold(h.name, Value)
		if keepsEmpty := h.hasEmpty || isNamedValue; keepsEmpty && h.count < t.records {
			h.isJSON = true
		}
	}
	if t.records+t.others == 0 && !t.IsBare {
		t.fixed[keyAt].count++
	}
	if t.records+t.others == 0 && len(t.members) == 0 {
		t.fixed[valueAt].count++
	}
	return nil
}

// columns yields all columns in order. Fixed ones that no row has are among them.
func (t *table) columns(yield func(*heading) bool) {
	for i := range t.fixed {
		for j := 0; i == expiresAt && j < len(t.members); j++ {
			if !yield(t.members[j]) {
				return
			}
		}
		if !yield(&t.fixed[i]) {
			return
		}
	}
}

func (t *table) isMember(h *heading) bool { return t.byName[h.name] == h }

func (t *table) header() (line []byte) {
	if t.hasAccents && t.HasMark {
		line = append(line, "\ufeff"...)
	}
	for h := range t.columns {
		isMember := t.isMember(h)
		if h.count == 0 && !isMember {
			continue
		}
		if isMember && !t.IsBare {
			line = append(line, memberPrefix...)
		}
		switch line = append(line, h.name...); {
		case h == &t.fixed[expiresAt]:
		case h.isTime:
			line = append(line, timeSuffix...)
		case h.isJSON:
			line = append(line, jsonSuffix...)
		case h.hasEmpty && isMember:
			line = append(line, textSuffix...)
		}
		line = append(line, ',')
	}
	return append(line[:len(line)-1], '\n')
}

func (t *table) appendRow(dst []byte, row scripting.SnapshotRow) ([]byte, error) {
	if _, err := t.load(row); err != nil {
		return dst, err
	}
	from := len(dst)
	for h := range t.columns {
		if h.count == 0 && !t.isMember(h) {
			continue
		}
		if err := t.format(h); err != nil {
			return dst, err
		}
		// Without a split at commas, -1,2+3 is one cell and a formula; -1,"2+3" is none.
		followsMinus := len(dst) > from && dst[from] == '-' && len(t.cell) > 0
		dst = append(appendCell(dst, t.cell, followsMinus), ',')
	}
	return append(dst[:len(dst)-1], '\n'), nil
}

// format sets cell to the field of a column. JSON needs no apostrophe: only a number begins with -.
func (t *table) format(h *heading) (err error) {
	ok := false
	switch t.cell = t.cell[:0]; {
	case len(h.field) == 0:
	case h.isTime || h == &t.fixed[expiresAt]:
		if t.cell, ok = appendTime(t.cell, h.field); !ok {
			t.cell, err = jsonvalue.Append(t.cell, h.field)
		}
	case h.isJSON:
		if t.cell, err = jsonvalue.Append(t.cell, h.field); hiddenFormula(t.cell) >= 0 {
			t.cell = bytes.ReplaceAll(t.cell, []byte(";"), []byte(`\u003b`)) // only strings have them
		}
		if t.HasColumns && isLongInteger(t.cell) {
			t.cell = slices.Insert(t.cell, 0, '\'')
		}
	default:
		text, _ := TextOf(h.field)
		if looksLikeFormula(string(text)) && !negativeNumber().Match(text) {
			t.cell = append(t.cell, '\'')
		}
		t.cell = append(t.cell, text...)
	}
	return err
}

// isLongInteger reports whether a cell is an integer of which a spreadsheet would lose digits, such
// as a fencing token. After an apostrophe it is text there.
func isLongInteger(cell []byte) bool {
	const kept = 15
	digits := bytes.TrimPrefix(cell, []byte("-"))
	return len(digits) > kept && len(bytes.Trim(digits, "0123456789")) == 0
}

// isPlain reports whether text is UTF-8 without control characters but tabs and line feeds, and
// without a byte-order mark.
func isPlain(text []byte) bool {
	return utf8.Valid(text) && !bytes.ContainsFunc(text, func(c rune) bool {
		return unicode.IsControl(c) && c != '\t' && c != '\n' || c == '\ufeff'
	})
}

func isASCII(text []byte) bool {
	return !slices.ContainsFunc(text, func(b byte) bool { return b >= utf8.RuneSelf })
}

// hasAccents reports whether an encoded value has a string that is not ASCII.
func hasAccents(encoded []byte) bool {
	for r := value.NewReader(encoded); r.More(); {
		if t, err := r.Next(); err != nil || !isASCII(t.Bytes) {
			return err == nil
		}
	}
	return false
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
