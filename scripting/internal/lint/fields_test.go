//go:build !quick

package lint_test

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
)

// TestCheckFindsMisspelledFields misspells, in turn, each occurrence of the name of a field of
// data: after a dot, as the key of a constructor, or in an index. It counts all of them, and those
// whose name stands in a ---@field of the script, whatever table it is used with. The keys of
// events and of outgoing bodies are among them, although nothing declares those.
func TestCheckFindsMisspelledFields(t *testing.T) {
	const all, declared, read = "all", "with a name of a class", "that are read"
	tried, found := map[string]int{}, map[string]int{}
	eachMisspelling(t, func(e example, m misspelling, isFound func() bool) {
		kinds := []string{all}
		switch lint.RoleOf(m.text, m.name) {
		case "data: field that is read":
			kinds = append(kinds, read)
		case "chosen: field that is written", "field of an index":
		default:
			return
		}
		if e.fields[m.right] {
			kinds = append(kinds, declared)
		}
		n := 1
		if !isFound() {
			n = 0
			t.Logf("missed %s in %s: %s", m.name, e.name,
				strings.TrimSpace(strings.Split(string(m.text), "\n")[m.line-1]))
		}
		for _, kind := range kinds {
			tried[kind], found[kind] = tried[kind]+1, found[kind]+n
		}
	})
	for kind, floor := range map[string]int{all: 90, declared: 90, read: 95} {
		t.Logf("%s: found %d of %d", kind, found[kind], tried[kind])
		if tried[kind] < 100 || 100*found[kind] < floor*tried[kind] {
			t.Errorf("%s: want %d %% of at least 100", kind, floor)
		}
	}
}
