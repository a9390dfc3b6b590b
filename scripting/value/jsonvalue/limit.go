package jsonvalue

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Limit reads JSON from clients. It is the largest number of bytes that a text may become; zero:
// any. Reading ends with a core.ErrTooLarge 1 KiB beyond it. The caller checks the size.
type Limit int

const slackBytes = 1 << 10

// Arguments is the function Arguments within the limit.
func (l Limit) Arguments(dst, text []byte) ([]byte, error) { return l.parse(dst, text, -1) }

// Cost returns an upper bound of the memory that reading a text needs at a time.
func (l Limit) Cost(text []byte) int {
	const growth = 9             // quarters: append has the old array and a new one of 5/4 of its size
	encoded := len(text) * 9 / 4 // from "0.1," to a float
	members := bytes.Count(text, []byte(":")) + bytes.Count(text, []byte("["))
	if l > 0 {
		encoded, members = min(encoded, int(l)+slackBytes), min(members, (int(l)+slackBytes)/2)
	}
	escaped := 0
	if bytes.IndexByte(text, '\\') >= 0 || bytes.IndexByte(text, '@') >= 0 {
		escaped = len(text) // a string is decoded before it is appended
	}
	return (encoded + members*memberBytes + escaped) / 4 * growth
}

// checkRoom returns an error if n more bytes in dst exceed the limit.
func (p *parser) checkRoom(dst []byte, n int) error {
	if p.limit > 0 && len(dst)+n-p.start > int(p.limit)+slackBytes {
		return fmt.Errorf("%w: the arguments have more than %d bytes when they are encoded",
			core.ErrTooLarge, p.limit)
	}
	return nil
}

// Size returns an upper bound of the bytes that Append appends for src. It allocates nothing.
func Size(src []byte) (size int) {
	for r := value.NewReader(src); r.More(); {
		if text, ok := r.Text(); ok {
			size += textSize(text)
			continue
		}
		start := r.Pos()
		if _, ok := r.Number(); ok {
			size += scalarSize(r.Pos() - start)
			continue
		}
		t, err := r.Next()
		switch {
		case err != nil:
			return size
		case t.Kind == value.String:
			size += textSize(t.Bytes)
		case t.Kind == value.Map:
			size += len(`{"@map":[]},`) + t.Len*len("[],")
		default:
			size += scalarSize(r.Pos() - start)
		}
	}
	return size
}

// scalarSize bounds the JSON of a token of n bytes, with its separator: from 1 byte for "false," to
// 9 for 25 characters.
func scalarSize(n int) int { return 3 + 3*n }

// textSize bounds the JSON of a string, with its separator and the second @ of a key.
func textSize(s []byte) int {
	size := len(`"@",`) + len(s)
	if isPlain(s) {
		return size
	}
	if !utf8.Valid(s) {
		return len(`{"@bytes":""},`) + base64.StdEncoding.EncodedLen(len(s))
	}
	for _, c := range s {
		if c < ' ' {
			size += len(`u0000`)
		} else if c == '"' || c == '\\' {
			size++
		}
	}
	return size
}
