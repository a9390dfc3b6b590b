package lint_test

import (
	"fmt"
	"strings"
	"testing"
)

// This test is external, like all quick ones here. An internal one would make Go compile this
// package, and all between it and package scripting, a second time.
func TestMisspellingsAreCountedInCharacters(t *testing.T) {
	const rows = "local rows = state.map('rows')"
	const command = "rows:set(1, {kind = '%s'}) if rows:get(1).kind == '%s' then return 1 end"
	for _, c := range []struct{ name, known, want string }{
		{"cuont", "count", "count"}, {"grün", "grun", "grun"}, {"是", "否", ""}, {"да", "до", ""},
	} {
		found := fmt.Sprint(check(rows, fmt.Sprintf(command, c.known, c.name)))
		_, rest, _ := strings.Cut(found, "but it sets it to '")
		if got, _, _ := strings.Cut(rest, "'"); got != c.want {
			t.Errorf("%s: got %q, want %q; the findings are %s", c.name, got, c.want, found)
		}
	}
}
