package tidy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

var (
	block   = regexp.MustCompile("(?ms)^```.*?^```$")
	heading = regexp.MustCompile("(?m)^#+ (.*)$")
	link    = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	target  = regexp.MustCompile("`make ([a-z0-9-]+)")
	quoted  = regexp.MustCompile("`((?:cli|core|persist|plugins|scripting|transport)/[\\w./*-]+)`")
	mention = regexp.MustCompile(`\bdocs/[\w-]+\.md\b`)
	noWord  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	span    = regexp.MustCompile("`[^`]*`")

	// number matches a whole number with its unit, and older those that name an earlier version.
	number = regexp.MustCompile(`(?i)\b((language|version)s?\s+\d+|v?\d+(\.\d+)+( ?%| [µm]?s\b)?)`)
	older  = regexp.MustCompile(`^(\w+\s+[5-7]|v?0\.[1-3](\.\d+)?)$`)
)

// read returns the text of all files with an extension, by their path below the module's root.
func read(t *testing.T, extension string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case entry.IsDir() || filepath.Ext(path) != extension:
			return nil
		}
		text, err := os.ReadFile(path)
		relative, _ := filepath.Rel(root, path)
		files[relative] = string(text)
		return err
	})
	if err != nil || len(files) < 2 {
		t.Fatalf("%d files with extension %s, error %v", len(files), extension, err)
	}
	return files
}

// anchors returns what links to the headings of a page name behind #, as on GitHub.
func anchors(page string) (names []string) {
	for _, found := range heading.FindAllStringSubmatch(block.ReplaceAllString(page, ""), -1) {
		name := noWord.ReplaceAllString(strings.ToLower(link.ReplaceAllString(found[1], "]")), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	return names
}

// TestLinksOfPagesLeadSomewhere checks links to files and headings of this module, names of files
// and packages in backquotes, and that the Makefile has each `make NAME`.
func TestLinksOfPagesLeadSomewhere(t *testing.T) {
	pages := read(t, ".md")
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	for path, page := range pages {
		for _, found := range link.FindAllStringSubmatch(block.ReplaceAllString(page, ""), -1) {
			file, anchor, _ := strings.Cut(found[1], "#")
			if strings.Contains(file, "://") {
				continue
			}
			to := path
			if file != "" {
				to = filepath.Join(filepath.Dir(path), file)
			}
			if _, err := os.Stat(filepath.Join(root, to)); err != nil {
				t.Errorf("%s: %v", path, err)
			}
			if anchor != "" && !slices.Contains(anchors(pages[to]), anchor) {
				t.Errorf("%s: %s has no heading for #%s", path, to, anchor)
			}
		}
		for _, found := range quoted.FindAllStringSubmatch(page, -1) {
			if files, err := filepath.Glob(filepath.Join(root, found[1])); err != nil || len(files) == 0 {
				t.Errorf("%s: there is no %s", path, found[1])
			}
		}
		for _, found := range target.FindAllStringSubmatch(page, -1) {
			if !strings.Contains(string(makefile), "\n"+found[1]+":") {
				t.Errorf("%s: the Makefile has no target %s", path, found[1])
			}
		}
	}
}

// TestSourcesNamePagesThatExist checks the pages of docs that Go files name.
func TestSourcesNamePagesThatExist(t *testing.T) {
	for path, source := range read(t, ".go") {
		for _, page := range mention.FindAllString(source, -1) {
			if _, err := os.Stat(filepath.Join(root, page)); err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
}

// olderVersions returns the earlier releases and language versions that the prose of a page names.
func olderVersions(page string) (names []string) {
	prose := span.ReplaceAllString(block.ReplaceAllString(page, ""), "")
	for _, found := range number.FindAllString(prose, -1) {
		if older.MatchString(found) {
			names = append(names, found)
		}
	}
	return names
}

// TestPagesForUsersDescribeThisRelease keeps what differs in earlier releases on two pages.
func TestPagesForUsersDescribeThisRelease(t *testing.T) {
	const sample = "Since 0.2, v0.3.1 and 0.1. Language\n6 or version 7, not language 8, 0.4, " +
		"0.1 s, 0.3 ms, 0.2%, 0.25, 10.1, 127.0.0.1 or `0.1`."
	want := []string{"0.2", "v0.3.1", "0.1", "Language\n6", "version 7"}
	if got := olderVersions(sample); !slices.Equal(got, want) {
		t.Fatalf("the sample names %q, want %q", got, want)
	}
	exempt := []string{
		"older-versions.md", "upgrade.md",
		"architecture.md", "contributing.md", "dependencies.md", "testing.md", // for contributors
	}
	for path, page := range read(t, ".md") {
		isManual := path == "README.md" || filepath.Dir(path) == "docs"
		if !isManual || slices.Contains(exempt, filepath.Base(path)) {
			continue
		}
		if names := olderVersions(page); names != nil {
			t.Errorf("%s names %q; move that to docs/older-versions.md", path, names)
		}
	}
}
