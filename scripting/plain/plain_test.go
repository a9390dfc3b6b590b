package plain_test

import (
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// inUTF16 encodes a text as UTF-16.
func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// TestDecode decodes the same text from all supported encodings.
func TestDecode(t *testing.T) {
	long := "put München 🚀\n" + strings.Repeat("x é 🚀", 3000)
	for _, text := range []string{long, "ab", "a", ""} {
		for name, saved := range map[string]string{
			"as it is":    text,
			"with a mark": "\ufeff" + text,
			"UTF-16":      inUTF16(binary.LittleEndian, "\ufeff"+text),
			"UTF-16, big": inUTF16(binary.BigEndian, "\ufeff"+text),
		} {
			got, err := plain.Decode([]byte(saved))
			if err != nil || string(got) != text {
				t.Errorf("%s: got %d bytes, %v, want %d", name, len(got), err, len(text))
			}
			got, err = io.ReadAll(plain.NewReader(iotest.OneByteReader(strings.NewReader(saved))))
			if err != nil || string(got) != text {
				t.Errorf("%s, byte by byte: got %d bytes, %v, want %d", name, len(got), err, len(text))
			}
		}
	}
	for _, other := range []string{"caf\xe9", "\xef\xbb", "\xff", "a\ufffd"} {
		if got, err := plain.Decode([]byte(other)); err != nil || string(got) != other {
			t.Errorf("%q: got %q, %v, want it as it is", other, got, err)
		}
	}
	if got, err := plain.Decode([]byte("\ufeffa\ufffd")); err != nil || string(got) != "a\ufffd" {
		t.Errorf("U+FFFD after the mark of UTF-8: got %q, %v, want it as it is", got, err)
	}
}

func TestUndecodableTextIsRefusedWithItsCause(t *testing.T) {
	const cut, nul = "a character is cut off", "the text has a NUL character"
	for text, want := range map[string]string{
		"\xff\xfea":                        cut,
		"\xff\xfea\x00b":                   cut,
		"\xff\xfe\x3d\xd8":                 cut,
		"\xff\xfe\x3d\xd8a\x00":            cut,
		"\xff\xfe\x00\x00a\x00\x00\x00":    nul, // UTF-32
		"ab\x00":                           nul,
		inUTF16(binary.LittleEndian, "ab"): nul,
		inUTF16(binary.BigEndian, "ab"):    nul,
	} {
		got, err := plain.Decode([]byte(text))
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %q, %v, want %s", text, got, err, want)
		}
	}
}

// A batch must not run the beginning of a line.
func TestLineThatAnErrorCutsShortIsNotReturned(t *testing.T) {
	for _, text := range []string{
		"put a 1\rdel a\x00b\n", inUTF16(binary.LittleEndian, "\ufeffput a 1\ndel a") + "b",
	} {
		lines := plain.Lines(strings.NewReader(text), 100)
		var got []string
		for lines.Scan() {
			got = append(got, lines.Text())
		}
		if want := []string{"put a 1"}; lines.Err() == nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v, want %q and an error", text, got, lines.Err(), want)
		}
	}
}

func TestLines(t *testing.T) {
	want := []string{"a", "", "b", "c"}
	for _, end := range []string{"\n", "\r\n", "\r"} {
		for _, last := range []string{"", end} {
			lines := plain.Lines(strings.NewReader("\ufeff"+strings.Join(want, end)+last), 100)
			var got []string
			for lines.Scan() {
				got = append(got, lines.Text())
			}
			if lines.Err() != nil || !slices.Equal(got, want) {
				t.Errorf("%q: got %q, %v, want %q", end, got, lines.Err(), want)
			}
		}
	}
}

func TestLinesEndBetweenReads(t *testing.T) {
	lines := plain.Lines(iotest.OneByteReader(strings.NewReader("abc\r\n\r\nde\rf\n\rgh")), 100)
	var got []string
	for lines.Scan() {
		got = append(got, lines.Text())
	}
	if want := []string{"abc", "", "de", "f", "", "gh"}; !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, lines.Err(), want)
	}
}

// TestLinesDoNotWait checks that a line is returned before the next one is written.
func TestLinesDoNotWait(t *testing.T) {
	r, w := io.Pipe()
	lines := plain.Lines(r, 100)
	for _, line := range []string{"a", "[2]"} {
		go func() { _, _ = io.WriteString(w, line+"\n") }() // ends when the line is read
		if !lines.Scan() || lines.Text() != line {
			t.Fatalf("got %q, %v, want %q", lines.Text(), lines.Err(), line)
		}
	}
}

func TestDescribe(t *testing.T) {
	for c, want := range map[rune]string{
		'“': `“ (U+201C); write "`, '’': `’ (U+2019); write '`, '–': "– (U+2013); write -",
		0xa0:   "a no-break space (U+00A0); write a space",
		0x3000: "an unusual space (U+3000); write a space",
		0x200b: "an invisible character (U+200B); remove it",
		'（':    "（ (U+FF08); write (", 'é': "é (U+00E9)",
	} {
		if got := plain.Describe(c); got != want {
			t.Errorf("%U: got %s, want %s", c, got, want)
		}
	}
}
