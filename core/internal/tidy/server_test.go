package tidy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// partRow matches a row of the table of the server's packages: the name, and what it may import.
var partRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|[^|]+\\|([^|]*)\\|$")

// TestArchitectureHasTheArrowsOfTheServer, for each of its packages. TestModule holds the imports
// to the arrows.
func TestArchitectureHasTheArrowsOfTheServer(t *testing.T) {
	_, section, _ := strings.Cut(read(t, ".md")["docs/architecture.md"], "\n## The server\n")
	section, _, _ = strings.Cut(section, "\n## ")
	drawn := map[string][]string{}
	for _, row := range partRow.FindAllStringSubmatch(section, -1) {
		drawn[row[1]] = strings.Fields(strings.NewReplacer("`", "", ",", "").Replace(row[2]))
	}
	parts, err := os.ReadDir(filepath.Join(root, inServer))
	if err != nil || len(parts) != len(drawn) {
		t.Errorf("got %d rows for %d packages, %v", len(drawn), len(parts), err)
	}
	for _, p := range parts {
		got, hasRow := drawn[p.Name()]
		i := slices.IndexFunc(arrows, func(a arrow) bool { return a.from == inServer+p.Name() })
		if !hasRow || i < 0 {
			t.Errorf("%s needs a row in docs/architecture.md and an arrow", p.Name())
			continue
		}
		var want []string
		for _, to := range arrows[i].to {
			if other, ok := strings.CutPrefix(to, inServer); ok {
				want = append(want, other)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the page allows %v, the arrow %v", p.Name(), got, want)
		}
	}
}
