package persisttest

import (
	"fmt"
	"strings"
)

// shownBytes is how much of a line difference shows before its first wrong byte, and from there on.
const shownBytes = 80

// difference returns the first lines in which two unequal descriptions of a store differ.
func difference(got, want string) string {
	got, want = got+"nothing more\n", want+"nothing more\n"
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	start := strings.LastIndexByte(got[:at], '\n') + 1
	excerpt := func(text string) string {
		before := text[start:at]
		if len(before) > 2*shownBytes {
			before = before[:shownBytes] + "…" + before[len(before)-shownBytes:]
		}
		rest, _, _ := strings.Cut(text[at:], "\n")
		if len(rest) > shownBytes {
			rest = rest[:shownBytes] + "…"
		}
		return before + rest
	}
	return fmt.Sprintf("the first difference is\ngot  %s\nwant %s", excerpt(got), excerpt(want))
}

// mismatch returns an error for a wrong result, which wraps err if there is one.
func mismatch(err error, format string, args ...any) error {
	if err == nil {
		return fmt.Errorf(format, args...)
	}
	return fmt.Errorf(format+": %w", append(args, err)...)
}
