package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

func TestDescribeNamesParameters(t *testing.T) {
	const text = `local function shared(a, b) end
local function two(x) return function(y) end end
return { name = "d", version = 3,
  commands = { one = shared, none = function() end, many = function(first, ...) end,
    long = function(
      key,
      value)
    end,
    returned = two(1), }, queries = { get = function(key) end },
}`
	for _, language := range []uint32{5, NewestLanguage} {
		m, err := New(Source{Name: "d.lua", Text: []byte(text)}, Config{Readers: 1, Language: language})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		var got []string
		d := m.Describe()
		for _, f := range d.Functions {
			got = append(got, fmt.Sprintf("%s %v %q %v %s:%d", f.Name, f.IsQuery, f.Parameters,
				f.IsVariadic, f.File, f.Line))
		}
		want := `long false ["key" "value"] false d.lua:5
many false ["first"] true d.lua:4
none false [] false d.lua:4
one false ["a" "b"] false d.lua:1
returned false ["y"] false d.lua:2
get true ["key"] false d.lua:9`
		if text := strings.Join(got, "\n"); text != want || d.Name != "d" || d.Version != 3 {
			t.Errorf("language %d: %s %d\ngot\n%s\nwant\n%s", language, d.Name, d.Version, text, want)
		}
	}
	var _ core.Describer = (*Machine)(nil)
}
