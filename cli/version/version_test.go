package version

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestVersion(t *testing.T) {
	for asJSON, want := range map[bool]string{
		false: `^tidelock v1.2.3 go1\..*\ncommit   abc\nformats  backup=\d .* wal=\d\n$`,
		true:  `^{"commit":"abc","formats":{"backup":\d,.*"version":"v1.2.3"}\n$`,
	} {
		var out strings.Builder
		if err := run(Options{program.Streams{Out: &out}, "v1.2.3", "abc", asJSON}); err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("got %q, want %s", out.String(), want)
		}
	}
}

// TestManualHasTheVersionsOfTheFormats compares the newest row of the table with the program.
func TestManualHasTheVersionsOfTheFormats(t *testing.T) {
	page, err := os.ReadFile("../../docs/older-versions.md")
	if err != nil {
		t.Fatal(err)
	}
	table := regexp.MustCompile(`(?m)^(\| release \| wal .*\n)(\|.*\n)+`).FindSubmatch(page)
	if table == nil {
		t.Fatal("the page has no table of formats")
	}
	names, newest := strings.Split(string(table[1]), " | "), strings.Split(string(table[2]), " | ")
	listed := map[string]string{}
	for i, name := range names {
		listed[strings.Trim(name, " |\n")] = strings.Trim(newest[i], " |\n")
	}
	for name, want := range formats {
		if got := listed[strings.ReplaceAll(name, "_", " ")]; got != strconv.Itoa(want) {
			t.Errorf("%s: got version %q, want %d", name, got, want)
		}
	}
}
