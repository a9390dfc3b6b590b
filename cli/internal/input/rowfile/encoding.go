package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// Encoding is the encoding of a text without a byte-order mark. The empty one is detected from the
// first line that is not ASCII.
type Encoding string

// The encodings.
const (
	UTF8        Encoding = "utf-8"
	Windows1252 Encoding = "windows-1252"
)

// ParseEncoding returns the encoding with a name, which may be empty. As in browsers, Latin-1 is
// read as Windows-1252.
func ParseEncoding(name string) (e Encoding, ok bool) {
	switch strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name)) {
	case "":
		return "", true
	case "utf8":
		return UTF8, true
	case "windows1252", "cp1252", "latin1", "iso88591":
		return Windows1252, true
	}
	return "", false
}

// windows1252 has the characters of the bytes 0x80 to 0x9f; zero: none. The other bytes are their
// own code points.
var windows1252 = [32]rune{
	'€', 0, '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', 0, 'Ž', 0,
	0, '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', 0, 'ž', 'Ÿ',
}

// maxAccented bounds the consecutive letters outside ASCII in text that is detected as
// Windows-1252. Words in the code pages of other alphabets have more.
const maxAccented = 3

// maxSample bounds the word that Detected returns, in characters.
const maxSample = 40

// decoder converts lines to UTF-8.
type decoder struct {
	given    Encoding
	found    Encoding // detected in the line foundAt
	foundAt  int
	sample   string // the first word outside ASCII of that line, if found is Windows1252
	recoding []byte
}

// Detected returns the first line that was read as Windows-1252 although no encoding was given, and
// one of its words. The line is zero if there is none.
func (d *decoder) Detected() (line int, word string) {
	if d.found != Windows1252 {
		return 0, ""
	}
	return d.foundAt, d.sample
}

// hasMark reports whether a text begins with a byte-order mark, which overrules any Encoding.
func hasMark(start []byte) bool {
	return bytes.HasPrefix(start, []byte("\ufeff")) || bytes.HasPrefix(start, []byte("\xff\xfe")) ||
		bytes.HasPrefix(start, []byte("\xfe\xff"))
}

// decode returns line number n in UTF-8. The result is valid until the next call.
func (d *decoder) decode(line []byte, n int) ([]byte, error) {
	isValid := utf8.Valid(line)
	switch {
	case isValid && (d.given == UTF8 || d.found == UTF8 || !bytes.ContainsFunc(line, isWide)):
		return line, nil
	case d.given == Windows1252:
		return d.recode(line)
	case d.given == UTF8:
		return nil, plain.CheckUTF8(string(line))
	case isValid && d.found == "":
		d.found, d.foundAt = UTF8, n
		return line, nil
	case d.found == UTF8:
		return nil, fmt.Errorf("line %d is UTF-8, but %w", d.foundAt, plain.CheckUTF8(string(line)))
	case isValid:
		return nil, fmt.Errorf("this line is UTF-8, but line %d is not; save the text as UTF-8, or add "+
			"--encoding %s if all of it is that", d.foundAt, Windows1252)
	case !mayBeWestern(line):
		return nil, fmt.Errorf("%w, or add --encoding %s if it is that", plain.CheckUTF8(string(line)),
			Windows1252)
	}
	text, err := d.recode(line)
	if d.found == "" {
		d.found, d.foundAt, d.sample = Windows1252, n, firstWideWord(string(text))
	}
	return text, err
}

func isWide(c rune) bool { return c >= utf8.RuneSelf }

// mayBeWestern reports whether a line has neither a character in UTF-8 nor a word of another
// alphabet.
func mayBeWestern(line []byte) bool {
	run := 0
	for i, b := range line {
		run++
		if b < 0xc0 {
			run = 0
		}
		if _, size := utf8.DecodeRune(line[i:]); size > 1 || run > maxAccented {
			return false
		}
	}
	return true
}

func (d *decoder) recode(line []byte) ([]byte, error) {
	d.recoding = d.recoding[:0]
	for _, b := range line {
		c := rune(b)
		if b >= 0x80 && b < 0xa0 {
			if c = windows1252[b-0x80]; c == 0 {
				return nil, errors.New("the text is neither UTF-8 nor Windows-1252; save it as UTF-8")
			}
		}
		d.recoding = utf8.AppendRune(d.recoding, c)
	}
	return d.recoding, nil
}

func firstWideWord(line string) string {
	isBreak := func(c rune) bool { return strings.ContainsRune(delimiters+` "`, c) }
	for word := range strings.FieldsFuncSeq(line, isBreak) {
		if strings.ContainsFunc(word, isWide) {
			return fmt.Sprintf("%.*s", maxSample, word)
		}
	}
	return ""
}
