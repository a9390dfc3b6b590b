package behaviour

import (
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// TestOptionsOfMapsAreChecked when the script loads, with what to write instead.
func TestOptionsOfMapsAreChecked(t *testing.T) {
	long := `("a"):rep(60)`
	for _, c := range [][2]string{
		{`state.map("a", "value")`, `takes a table like {order = ...}, not string`},
		{`state.map("a", {sorted = true})`, `has no option 'sorted'; there is order, expires`},
		{`state.map("a", {order = true})`, `order must be "value" or the name of a field`},
		{`state.map("a", {order = "key"})`, `the order by key is always there`},
		{`state.map("a", {expires = 5})`, `expires must be true or false, not number`},
		{`state.map(` + long + `, {changes = true})`,
			`with expires or changes has at most 56 letters`},
		{`state.map("b", {of = "a"})`, `of must be what another state.map has returned`},
		{`state.map("c", {of = state.map("b", {of = state.map("a")})})`, `one without of`},
		{`state.map("b", {of = state.value("a")})`, `one without of`},
		{`state.map("b", {of = state.map("a"), expires = true})`, `its owner can`},
		{`state.map("b", {of = state.map(` + long + `)})`, `at most 56 letters`},
		{`state.map("b", {of = state.map("a"), order = "x", scan = true})`, ``},
	} {
		declaration, want := c[0], c[1]
		src := Source{Name: "options.lua", Text: []byte(declaration + `
return {name = "options", version = 1, commands = {f = function() end}}`)}
		_, err := New(src, Config{Language: NewestLanguage})
		if want == "" && err != nil || want != "" && (err == nil ||
			!strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "options.lua:1: ")) {
			t.Errorf("%s: got %v, want %q", declaration, err, want)
		}
	}
}
