package calltext

import (
	"bytes"
	"errors"
	"testing"
)

func TestLinesAsPeopleTypeThem(t *testing.T) {
	want, err := Parse([]byte(`["put","a b “c”",1]`))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"\u00a0[\"put\",\u00a0\"a b “c”\",\u202f1]", "\ufeff[\"put\",\"a b “c”\",\u200b1]\r",
	} {
		if got, err := Parse([]byte(line)); err != nil || !bytes.Equal(got.Command, want.Command) {
			t.Errorf("%q: got %x, %v, want %x", line, got.Command, err, want.Command)
		}
	}
	for line, want := range map[string]string{
		`[“put”,"x",1]`:  `cannot be read: “ (U+201C); write "`,
		`["put","x",–1]`: `cannot be read: – (U+2013); write -`,
		"[\"put\",\"M\xfcller\"]": `cannot be read: byte 0xfc behind "[\"put\",\"M" is not UTF-8; ` +
			`save the text as UTF-8`,
	} {
		if _, err := Parse([]byte(line)); !errors.Is(err, ErrCharacter) || err.Error() != want {
			t.Errorf("%q: got %v, want %s", line, err, want)
		}
	}
}
