package words

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestSplit(t *testing.T) {
	for _, c := range []struct {
		line string
		want []string
	}{
		{"", nil},
		{" \t ", nil},
		{" # put x", nil},
		{"a  b\tc\r", []string{"a", "b", "c"}},
		{"a#b #c", []string{"a#b", "#c"}},
		{`'a b'"c d"e`, []string{"a bc de"}},
		{`"" ''`, []string{"", ""}},
		{`"a\"b" 'a\b' a\ b \\`, []string{`a"b`, `a\b`, "a b", `\`}},
		{"\ufeffput it’s 👩\u200d🚀", []string{"put", "it’s", "👩\u200d🚀"}},
		{"put '“a”' \\“ \"a\u00a0b\"", []string{"put", "“a”", "“", "a\u00a0b"}},
		{`"C:\tmp\\new" \n`, []string{`C:\tmp\new`, "n"}},
		{"# caf\xe9", nil},
	} {
		if got, err := Split(c.line); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, %v; want %q", c.line, got, err, c.want)
		}
	}
	for line, want := range map[string]string{
		`a "b`: `missing closing quote "`,
		`'`:    `missing closing quote '`,
		`a \`:  `a backslash at the end of the line`,

		`put x “a b”`:        `“ (U+201C); write ", or put the word in quotes`,
		"put x\u00a01":       "a no-break space (U+00A0); write a space, or put the word in quotes",
		"put x\u200b 1":      "an invisible character (U+200B); remove it, or put the word in quotes",
		"put city M\xfcller": `byte 0xfc behind "M" is not UTF-8; save the text as UTF-8`,
		"\x1b[32mput x 1": "ESC (U+001B), as in colours copied from a terminal; remove it, " +
			"or put the word in quotes",
	} {
		if _, err := Split(line); !errors.Is(err, exit.ErrUsage) || err.Error() != want {
			t.Errorf("%q: got %v, want %s", line, err, want)
		}
	}
}

// FuzzSplit checks that Split returns quoted words unchanged.
func FuzzSplit(f *testing.F) {
	f.Add("put", "a b")
	f.Add("", `\"'#`)
	f.Fuzz(func(t *testing.T, a, b string) {
		a, b = strings.ToValidUTF8(a, "?"), strings.ToValidUTF8(b, "?")
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
		line := `"` + quote.Replace(a) + `" "` + quote.Replace(b) + `"`
		if got, err := Split(line); err != nil || !slices.Equal(got, []string{a, b}) {
			t.Errorf("%q: got %q, %v", line, got, err)
		}
		_, _ = Split(a) // must not panic
	})
}
