package about

import (
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestVersion(t *testing.T) {
	for asJSON, want := range map[bool]string{
		false: `^tidelock v1.2.3 go1\..*\ncommit   abc\nformats  archived_log=\d backup=\d+ .* wal=\d\n$`,
		true:  `^{"commit":"abc","formats":{"archived_log":\d,"backup":\d+,.*"version":"v1.2.3"}\n$`,
	} {
		var out strings.Builder
		o := VersionOptions{program.Streams{Out: &out}, "v1.2.3", "abc", asJSON}
		if err := runVersion(o); err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("got %q, want %s", out.String(), want)
		}
	}
}

// TestChangelogHasTheVersionsOfTheFormats compares the last column of the table with the binary.
// Package tidy compares that column with the private constants.
func TestChangelogHasTheVersionsOfTheFormats(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n## Formats and protocols\n")
	table, _, _ = strings.Cut(table, "\n## ")
	row := regexp.MustCompile("(?m)^\\| `(\\w+)` .* (\\d+) \\|$")
	listed := map[string]int{}
	for _, found := range row.FindAllStringSubmatch(table, -1) {
		listed[found[1]], _ = strconv.Atoi(found[2])
	}
	if !maps.Equal(listed, formats) {
		t.Errorf("the page has %v, want %v", listed, formats)
	}
}
