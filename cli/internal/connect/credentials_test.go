package connect

import (
	"strings"
	"testing"
)

func TestReadSecret(t *testing.T) {
	for _, c := range [][2]string{
		{"a b", "a b"}, {"\ufeffé\r\n", "é"}, {"\n a \n  \n", " a "}, {" \n", "it is empty"},
		{"a\nb\n", "it must be one line of UTF-8 text"},
		{"\xff\xfea\x00\xe9\x00\r\x00\n\x00", "aé"}, {"a\xe9", "it must be one line of UTF-8 text"},
		{strings.Repeat("a", 5000), "it has 5000 bytes, at most 255"},
		{"a.b." + strings.Repeat("c", 16380), "a.b." + strings.Repeat("c", 16380)},
		{"a.b." + strings.Repeat("c", 16381), "it has 16385 bytes, at most 16384"},
	} {
		got, err := ReadSecret(strings.NewReader(c[0]))
		if err != nil {
			got = err.Error()
		}
		if got != c[1] {
			t.Errorf("%.20q: got %q, want %q", c[0], got, c[1])
		}
	}
}
