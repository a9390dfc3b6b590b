package allowed

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	head     = "# Changelog\n\nRead the section of each newer release.\n\n"
	released = "## 0.9\n\nThe flag --old has a new default.\n\n" +
		"## Levels\n\nA level is a whole number.\n"
	next = "## 0.10\n\n| you call `A` or `B` | call `C` |\n\n" +
		"### Flags\n\nThe flag --new\nis gone.\n\n"
)

func read(t *testing.T, list, page string) (List, error) {
	t.Helper()
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"list":                 {Data: []byte(list)},
		changelog:              {Data: []byte(page)},
		"release/" + changelog: {Data: []byte(head + released)},
	})
	if err != nil {
		t.Fatal(err)
	}
	return Read(dir, "list", dir+"/release")
}

func TestReadReturnsTheQuotedEntries(t *testing.T) {
	const text = "# Why.\n\n> you call `A` or `B` | call `C`\nA: removed\n# Too.\nB: removed\n" +
		"> The flag\n> --new is gone.\nguides/a.md: command 1\n"
	got, err := read(t, text, head+next+released)
	want := List{"A: removed", "B: removed", "guides/a.md: command 1"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if got, err := read(t, "# Nothing.\n", head+released); err != nil || got != nil {
		t.Errorf("without entries: got %q, %v", got, err)
	}
}

func TestEntryNeedsItsLineOfTheChangelog(t *testing.T) {
	const page, good = head + next + released, "> The flag --new is gone.\n"
	for name, c := range map[string]struct{ list, page, want string }{
		"no quotation":    {"a", page, "line 1: quote at least"},
		"only a comment":  {"# The flag --new is gone.\na", page, "line 2: quote at least"},
		"short":           {"> The flag\na", page, "line 2: quote at least"},
		"other paragraph": {good + "a\n\nb", page, "line 4: quote at least"},
		"invented":        {"> The flag --other is gone.\na", page, "lacks"},
		"second invented": {good + "a\n> The flag --other is gone.\nb", page, "line 4: the section"},
		"introduction":    {"> Read the section of each newer release.\na", page, "lacks"},
		"older section":   {"> The flag --old has a new default.\na", page, "lacks"},
		"last section":    {"> A level is a whole number.\na", page, "lacks"},
		"released":        {"> The flag --old has a new default.\na", head + released, "lacks"},
		"no section":      {good + "a", head, "lacks"},
	} {
		if _, err := read(t, c.list, c.page); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got the error %v, want %q", name, err, c.want)
		}
	}
}

func TestCheckWantsExactlyTheListedDifferences(t *testing.T) {
	list := List{"a", "b"}
	if err := list.Check([]string{"b", "a"}); err != nil {
		t.Error(err)
	}
	const want = "differs, but is not allowed: c\nis allowed, but does not differ: b"
	if err := list.Check([]string{"a", "c"}); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
