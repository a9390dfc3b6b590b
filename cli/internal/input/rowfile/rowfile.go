// Package rowfile reads and writes the rows of export and import, as JSON lines or CSV.
//
// A line of JSON is an object, with values as in package jsonvalue. A CSV file has a header. Its
// cells are text, unless the name of the column has a suffix such as ":json". Columns named
// "value.FIELD" make up the value. Text that a spreadsheet would take for a formula is written
// after an apostrophe, which reading removes; a negative number is no formula. Text with a formula
// after a semicolon, a tab or a line end is written as JSON, with an escape for that character.
package rowfile

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Format is the format of a file. The empty one is not known.
type Format string

// The formats.
const (
	JSONLines Format = "jsonl"
	CSV       Format = "csv"
)

// The fields of an exported row, in the order in which they are written.
const (
	Map     = "map"
	Owner   = "owner"
	Key     = "key"
	Value   = "value"
	Expires = "expires"
)

// IsExported reports whether a name is that of a field of an exported row.
func IsExported(name string) bool {
	names := fieldNames()
	return slices.Contains(names[:], name)
}

// The ends of the names of columns, which say how to read their cells.
const (
	jsonSuffix = ":json"
	timeSuffix = ":time" // as milliseconds since 1970
	textSuffix = ":text" // an empty cell is the empty string, and not a missing field
)

// FormatFlag is the flag that FormatOf reads.
func FormatFlag(otherwise string) cli.Flag {
	return &cli.StringFlag{
		Name: "format", Usage: "`FORMAT` of the file, jsonl or csv",
		DefaultText: "from the file name, else " + otherwise,
	}
}

// FormatOf returns the format that FormatFlag or the name of a file says, if any.
func FormatOf(c *cli.Context, file string) (Format, error) {
	switch f := Format(strings.ToLower(c.String("format"))); f {
	case JSONLines, CSV:
		return f, nil
	case "":
	default:
		return "", exit.Usagef("--format must be jsonl or csv, got %q", c.String("format"))
	}
	switch strings.ToLower(filepath.Ext(file)) {
	case ".csv":
		return CSV, nil
	case ".jsonl", ".ndjson", ".json":
		return JSONLines, nil
	}
	return "", nil
}

// LineError is an error about a line of a file.
type LineError struct {
	Line int // from 1
	Err  error
}

// Error reads "line 7: reason".
func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// Unwrap returns the reason.
func (e *LineError) Unwrap() error { return e.Err }

// TextOf returns the bytes of an encoded string, and whether the value is one.
func TextOf(encoded []byte) ([]byte, bool) {
	r := value.NewReader(encoded)
	t, err := r.Next()
	return t.Bytes, err == nil && t.Kind == value.String
}

// appendTime appends an encoded time in milliseconds in the form of RFC 3339, if it has that form.
// A spreadsheet would round the number.
func appendTime(dst, encoded []byte) (_ []byte, ok bool) {
	const year10000 = 253402300800000
	r := value.NewReader(encoded)
	t, _ := r.Next() // after an error, a token has the kind Nil
	ms, isInteger := value.Integer(t.Number)
	if t.Kind != value.Number || !isInteger || ms < 0 || ms >= year10000 {
		return dst, false
	}
	return time.UnixMilli(ms).UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z"), true
}

// formulaStarts are the characters with which a formula may begin.
const formulaStarts = "=+-@＝＋－＠"

// hiddenFormula returns the index of the first separator that a formula follows, or -1. Quotes do
// not protect it: a spreadsheet that does not split at commas does not see them begin a cell.
func hiddenFormula(text []byte) int {
	for i, c := range text {
		if c != ';' && c != '\t' && c != '\n' {
			continue
		}
		next, _ := utf8.DecodeRune(bytes.TrimLeft(text[i+1:], " \u00a0\""))
		if strings.ContainsRune(formulaStarts, next) {
			return i
		}
	}
	return -1
}

// negativeNumber matches text that begins as a formula may, but that spreadsheets read as a number.
var negativeNumber = quote.Pattern(`^-([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]{1,2})?$`)

// looksLikeFormula reports whether a spreadsheet may compute a cell, if apostrophes and spaces at
// its beginning are ignored. Counting the apostrophes makes it possible to remove the added one.
func looksLikeFormula(cell string) bool {
	for _, c := range cell {
		if strings.ContainsRune(formulaStarts+"\t\n", c) {
			return true
		}
		if c != '\'' && c != ' ' && c != '\u00a0' {
			break
		}
	}
	return false
}
