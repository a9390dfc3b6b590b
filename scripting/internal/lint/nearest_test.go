package lint

import "testing"

func TestMisspellingsAreCountedInCharacters(t *testing.T) {
	for _, c := range []struct{ name, known, want string }{
		{"cuont", "count", "count"}, {"grün", "grun", "grun"}, {"是", "否", ""}, {"да", "до", ""},
	} {
		if got := misspelled(c.name, []string{c.known}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
