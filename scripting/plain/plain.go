// Package plain (not meant for users) converts text files to UTF-8: scripts, batches and lines of
// JSON.
//
// Editors, shells and spreadsheets may write UTF-16, begin a text with a byte-order mark, and end
// lines with \n, \r\n or \r. NewReader and Lines remove these differences.
//
// They keep characters such as curly quotes and no-break spaces, because these can be intended,
// within a string for example. IsQuote, IsBlank, IsInvisible and Describe help parsers to accept
// them, or to explain them in an error message.
package plain

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// errHalf is returned at the end of a truncated text in UTF-16.
var errHalf = errors.New("the text is UTF-16 and ends within a character")

// Decode returns a text as UTF-8 without a byte-order mark. Text in other encodings than UTF-16 is
// returned unchanged, even if it is not valid UTF-8.
func Decode(text []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(text))) }

// NewReader returns a reader that does what Decode does. Its first Read waits until two bytes have
// arrived; later ones return what is available.
func NewReader(r io.Reader) io.Reader { return &reader{in: bufio.NewReader(r)} }

type reader struct {
	in    *bufio.Reader
	begun bool
	order binary.ByteOrder // the byte order of UTF-16; nil: another encoding
	rest  []byte           // decoded text that was not read yet
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if !r.begun {
		r.begun = true
		r.begin()
	}
	if r.order == nil {
		return r.in.Read(p)
	}
	for len(r.rest) == 0 {
		if err := r.decode(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// begin detects the encoding, and skips a byte-order mark. Without a mark, text is UTF-16 if one of
// its first two bytes is zero.
func (r *reader) begin() {
	first, _ := r.in.Peek(2)
	if len(first) < 2 {
		return
	}
	switch a, b := first[0], first[1]; {
	case a == 0xff && b == 0xfe:
		r.order = binary.LittleEndian
	case a == 0xfe && b == 0xff:
		r.order = binary.BigEndian
	case a == 0xef && b == 0xbb:
		if mark, _ := r.in.Peek(3); len(mark) == 3 && mark[2] == 0xbf {
			_, _ = r.in.Discard(3) // they are in the buffer
		}
		return
	case a != 0 && b == 0:
		r.order = binary.LittleEndian
		return
	case a == 0 && b != 0:
		r.order = binary.BigEndian
		return
	default:
		return
	}
	_, _ = r.in.Discard(2) // they are in the buffer
}

// decode decodes at least one character, and those after it that are buffered.
func (r *reader) decode() error {
	r.rest = r.rest[:0]
	for len(r.rest) == 0 || r.in.Buffered() >= 4 && len(r.rest) < 4096 {
		unit, err := r.unit()
		if err != nil {
			return err
		}
		c := rune(unit)
		if utf16.IsSurrogate(c) {
			low, err := r.unit()
			if err == io.EOF {
				return errHalf
			}
			if err != nil {
				return err
			}
			c = utf16.DecodeRune(c, rune(low))
		}
		r.rest = utf8.AppendRune(r.rest, c)
	}
	return nil
}

// unit reads one code unit of UTF-16.
func (r *reader) unit() (uint16, error) {
	var b [2]byte
	if _, err := io.ReadFull(r.in, b[:]); errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, errHalf
	} else if err != nil {
		return 0, err
	}
	return r.order.Uint16(b[:]), nil
}

// Lines returns a scanner for the lines of a text, which it converts as Decode does. Lines end with
// \n, \r\n or \r, which the scanner removes. It fails with bufio.ErrTooLong if a line has more than
// maxBytes.
func Lines(r io.Reader, maxBytes int) *bufio.Scanner {
	s := bufio.NewScanner(NewReader(r))
	s.Buffer(nil, maxBytes)
	searched := 0 // a long line arrives in many reads, and each would search it from its start
	s.Split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if advance, line = splitLine(data, searched, atEOF); advance > 0 {
			searched = 0
		} else {
			searched = max(len(data)-1, 0) // the last byte may be \r
		}
		return advance, line, nil
	})
	return s
}

// splitLine returns the first line of data, which does not end within the first searched bytes.
func splitLine(data []byte, searched int, atEOF bool) (advance int, line []byte) {
	i := bytes.IndexAny(data[searched:], "\r\n")
	if i >= 0 {
		i += searched
	}
	switch {
	case i < 0 && atEOF && len(data) > 0:
		return len(data), data
	case i < 0:
		return 0, nil
	case data[i] == '\n':
		return i + 1, data[:i]
	case i+1 < len(data) && data[i+1] == '\n':
		return i + 2, data[:i]
	case i+1 < len(data) || atEOF:
		return i + 1, data[:i]
	}
	return 0, nil // whether a line feed follows is not known yet
}
