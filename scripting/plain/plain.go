// Package plain (not meant for users) reads the text files that users supply, such as scripts,
// secrets, the configuration and rows.
//
// Editors, shells and spreadsheets may write UTF-16, begin a text with a byte-order mark, and end
// lines with \n, \r\n or \r. NewReader and Lines remove these differences. They guess no encoding.
//
// They keep characters such as curly quotes and no-break spaces, because these can be intended,
// within a string for example. IsQuote, IsDash, IsBlank, IsInvisible and Describe help parsers to
// find them, and to explain them in an error message.
package plain

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	errNUL = errors.New("the text has a NUL character, as in a binary file or in UTF-16 without a " +
		"byte-order mark; save it as UTF-8 text without NUL")
	errCharacter = errors.New("a character is cut off, or is not valid in the encoding of the " +
		"text, or is U+FFFD; save the text as UTF-8")
)

// Decode returns a text without its byte-order mark, and converts it to UTF-8 if the mark is that
// of UTF-16. Other text is returned unchanged, even if it is not valid UTF-8. A NUL is an error,
// and so is a character that cannot be converted.
func Decode(text []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(text))) }

// NewReader returns a reader that does what Decode does. Its first Read waits until three bytes
// or a line have arrived; later ones return what is available.
func NewReader(r io.Reader) io.Reader { return newReader(r, transform.Nop) }

func newReader(r io.Reader, unmarked transform.Transformer) io.Reader {
	return transform.NewReader(r, strict{unicode.BOMOverride(unmarked)})
}

// strict is a decoder that stops at NUL, and at U+FFFD, which the decoders of x/text write for what
// they cannot convert.
type strict struct{ transform.Transformer }

// Transform implements transform.Transformer.
func (s strict) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	isShortLine := len(src) == 2 && src[0] < utf8.RuneSelf && src[1] == '\n' // and so not a mark
	nDst, nSrc, err = s.Transformer.Transform(dst, src, atEOF || isShortLine)
	isConverted := !bytes.HasSuffix(src[:nSrc], dst[:nDst]) // in UTF-8, U+FFFD is data
	if i := bytes.Index(dst[:nDst], []byte("\ufffd")); i >= 0 && isConverted {
		nDst, err = i, errCharacter
	}
	if i := bytes.IndexByte(dst[:nDst], 0); i >= 0 {
		nDst, err = i, errNUL
	}
	return nDst, nSrc, err
}

// Lines returns a scanner for the lines of a text, which it converts as Decode does. Lines end with
// \n, \r\n or \r, which the scanner removes. It fails with bufio.ErrTooLong if a line has more than
// maxBytes. It does not return a line that an error has cut short.
func Lines(r io.Reader, maxBytes int) *bufio.Scanner {
	return newScanner(NewReader(r), maxBytes, "\r\n")
}

// LinesWithEnds is Lines, but keeps the end of each line. unmarked decodes a text that has no
// byte-order mark.
func LinesWithEnds(r io.Reader, maxBytes int, unmarked transform.Transformer) *bufio.Scanner {
	return newScanner(newReader(r, unmarked), maxBytes, "")
}

// newScanner returns a scanner that removes the characters in cutset from the end of each line.
func newScanner(r io.Reader, maxBytes int, cutset string) *bufio.Scanner {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxBytes)
	searched := 0 // a long line arrives in many reads, and each would search it from its start
	s.Split(func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		n := lineLength(data, searched, atEOF)
		if n == 0 && atEOF && s.Err() == nil {
			n = len(data) // the last line needs no end
		}
		if n == 0 {
			searched = max(len(data)-1, 0) // the last byte may be \r
			return 0, nil, nil
		}
		searched = 0
		return n, data[:len(bytes.TrimRight(data[:n], cutset))], nil
	})
	return s
}

// lineLength returns the length of the first line of data with its end, or zero if it has not
// ended. The first searched bytes have no end.
func lineLength(data []byte, searched int, atEOF bool) int {
	i := bytes.IndexAny(data[searched:], "\r\n")
	if i < 0 {
		return 0
	}
	switch i += searched; {
	case bytes.HasPrefix(data[i:], []byte("\r\n")):
		return i + 2
	case data[i] == '\n' || i+1 < len(data) || atEOF:
		return i + 1
	}
	return 0 // whether a line feed follows is not known yet
}
