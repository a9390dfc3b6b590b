package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/dustin/go-humanize"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/transform"

	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// maxRow bounds the text of a row, in bytes. A row becomes the arguments of a call.
const maxRow = words.MaxCallText

// Field is a field of a row.
type Field struct {
	Name   string
	Value  []byte // in the exact form of package jsonvalue
	IsCell bool   // it is the text of a cell, which may stand for a value of another type
}

// Row is a row of a file. It is valid until the next one is read.
type Row struct {
	Line   int // the line at which the row begins
	Fields []Field
	// HasSemicolons means that semicolons separate the cells, as in locales with a decimal comma.
	HasSemicolons bool
}

// Reader reads rows, in any encoding and with any line ends of package plain. It skips empty ones.
type Reader struct {
	lines  *bufio.Scanner
	line   int
	end    []byte // that of the last line: \n, \r\n, \r or nothing
	format Format
	row    Row
	buf    []byte // holds the values of row
	sheet
	encoding

	hasLine bool // a line of JSON was read
}

// Config says how to read a text. Its zero value reads UTF-8, and detects the format.
type Config struct {
	Format      Format           // empty: JSON lines if the text begins with { or [, and else CSV
	CodePage    *charmap.Charmap // of a text without a byte-order mark; nil: UTF-8
	ValueColumn string           // a column whose empty cells are text, like those of the column Value
}

// NewReader returns a reader of the rows of a text.
func NewReader(r io.Reader, c Config) *Reader {
	var unmarked transform.Transformer = transform.Nop
	if c.CodePage != nil {
		unmarked = c.CodePage.NewDecoder()
	}
	reader := &Reader{lines: plain.LinesWithEnds(r, maxRow, unmarked), format: c.Format}
	reader.valueColumn, reader.codePage = c.ValueColumn, c.CodePage
	return reader
}

// Next returns the next row, or io.EOF. Other errors are a *LineError.
func (r *Reader) Next() (*Row, error) {
	for {
		text, err := r.scan()
		if err == io.EOF {
			return nil, err
		}
		r.row.Line, r.row.Fields, r.buf = r.line, r.row.Fields[:0], r.buf[:0]
		if err == nil {
			err = r.parse(text)
		}
		if err != nil {
			return nil, &LineError{r.row.Line, err}
		}
		if len(r.row.Fields) > 0 {
			return &r.row, nil
		}
	}
}

// IsEmpty reports whether the text so far has neither a row nor a header.
func (r *Reader) IsEmpty() bool { return !r.hasLine && r.columns == nil }

// scan returns the next line, and notes its end: within quotes, that is data.
func (r *Reader) scan() ([]byte, error) {
	r.line++
	if r.lines.Scan() {
		line := bytes.TrimRight(r.lines.Bytes(), "\r\n")
		r.end = r.lines.Bytes()[len(line):]
		return line, r.checkEncoding(line)
	}
	switch err := r.lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, errTooLong()
	case err != nil:
		return nil, err
	case r.codePage != nil && r.hasUTF8 && !r.hasOther:
		return nil, errIsUTF8
	}
	return nil, io.EOF
}

func errTooLong() error { return fmt.Errorf("the row has more than %s", humanize.IBytes(maxRow)) }

// parse reads the row that begins with a line. It leaves the fields empty if there is none.
func (r *Reader) parse(line []byte) error {
	const endOfFile = "\x1a" // of DOS
	text := bytes.TrimSpace(line)
	switch {
	case len(text) == 0 || string(text) == endOfFile:
		return nil
	case r.format == "" && (text[0] == '{' || text[0] == '['):
		r.format = JSONLines
	case r.format == "":
		r.format = CSV
	}
	if r.format == CSV {
		return r.record(line)
	}
	return r.object(bytes.TrimPrefix(text, []byte("\ufeff"))) // files may have been joined
}

func errNoObject(text []byte) error {
	advice := fmt.Sprintf(", got %.40q", text)
	if bytes.HasPrefix(text, []byte("[")) {
		advice = "; jq -c '.[]' makes that of an array"
	} else if string(text) == "{" {
		advice = "; jq -c . joins the lines of an object"
	}
	return errors.New(`want one object on each line, such as {"key":"a","value":1}` + advice)
}

// object reads a line of JSON.
func (r *Reader) object(text []byte) (err error) {
	r.hasLine = true
	if len(text) < 2 || text[0] != '{' {
		return errNoObject(text)
	}
	r.buf, err = jsonvalue.Exact(0).Arguments(r.buf, text)
	if e, ok := errors.AsType[*jsonvalue.SyntaxError](err); ok {
		if e.IsInexact {
			return fmt.Errorf("column %d: %s, in quotes", e.Column, e.Reason)
		}
		return fmt.Errorf("invalid JSON at column %d: %s", e.Column, e.Reason)
	} else if err != nil {
		return err
	}
	in := value.NewReader(r.buf)
	head, _ := in.Next() // it was just encoded
	for i := 0; i < head.Len && head.Kind == value.Map; i++ {
		name, _ := in.Next()
		from := in.Pos()
		if err := in.Skip(); err != nil || name.Kind != value.String {
			return errNoObject(text)
		}
		if v := r.buf[from:in.Pos()]; v[0] != msgpack.CodeNil {
			r.row.Fields = append(r.row.Fields, Field{Name: r.nextName(name.Bytes), Value: v})
		}
	}
	if len(r.row.Fields) == 0 {
		return errors.New("the object has no fields")
	}
	return nil
}

// nextName returns the name of the row's next field as a string, which most rows share with the one
// before.
func (r *Reader) nextName(name []byte) string {
	i := len(r.row.Fields)
	if i == len(r.columns) {
		r.columns = append(r.columns, column{})
	}
	if r.columns[i].name != string(name) {
		r.columns[i].name = string(name)
	}
	return r.columns[i].name
}
