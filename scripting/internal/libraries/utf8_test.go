package libraries

import (
	"strings"
	"testing"
)

// FuzzUTF8 compares the functions with those of a slice of runes.
func FuzzUTF8(f *testing.F) {
	for i := -6; i <= 6; i++ {
		for j := -6; j <= 6; j++ {
			f.Add("añ€😀", int16(i), int16(j))
		}
	}
	for _, s := range []string{"", "\ufffd", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "a\xe2"} {
		f.Add(s, int16(1), int16(1))
	}
	f.Fuzz(func(t *testing.T, s string, i, j int16) {
		s = s[:min(len(s), maxCodePoints)]
		runes := []rune(s)
		if string(runes) != s {
			const invalid = "bad_arguments: argument 1 is not valid UTF-8"
			check(t, want("false", "utf8.valid", s), want(invalid, "utf8.len", s),
				want(invalid, "utf8.sub", s, i, j), want(invalid, "utf8.codepoint", s, i, j))
			return
		}
		var part []rune
		var codes []any
		for k, r := range runes {
			position, fromEnd := int16(k+1), int16(k-len(runes))
			if (i >= 0 && position >= i || i < 0 && fromEnd >= i) &&
				(j >= 0 && position <= j || j < 0 && fromEnd <= j) {
				part, codes = append(part, r), append(codes, r)
			}
		}
		check(t, want("true", "utf8.valid", s), want(outcome([]any{len(runes)}, nil), "utf8.len", s),
			want(string(part), "utf8.sub", s, i, j), want(string(part), "utf8.char", codes...),
			want(outcome(codes, nil), "utf8.codepoint", s, i, j))
	})
}

func TestUTF8DefaultsAndLimits(t *testing.T) {
	long := strings.Repeat("é", maxCodePoints+1)
	call[int64](t, "utf8.codepoint", long, 2, -1)
	check(t,
		want("ñb", "utf8.sub", "añb", 2), want("añb", "utf8.sub", "añb", -1<<53, 1<<53),
		want("97", "utf8.codepoint", "añb"), want("241", "utf8.codepoint", "añb", 2),
		want("bad_arguments: the range has 8001 characters", "utf8.codepoint", long, 1, -1),
		want("bad_arguments: argument 2 is -1,", "utf8.char", 0, -1),
		want("bad_arguments: argument 1 is 57343,", "utf8.char", 0xdfff),
		want("bad_arguments: argument 1 is 1114112,", "utf8.char", 0x110000),
		want("bad_arguments: argument 1 is 4294967393,", "utf8.char", 1<<32+97),
	)
}
