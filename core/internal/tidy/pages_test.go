package tidy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const root = "../../.."

var (
	block   = regexp.MustCompile("(?ms)^```.*?^```$")
	heading = regexp.MustCompile("(?m)^#+ (.*)$")
	link    = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	target  = regexp.MustCompile("`make ([a-z0-9-]+)")
	quoted  = regexp.MustCompile("`((?:cli|core|persist|plugins|scripting|transport)/[\\w./*-]+)`")
	mention = regexp.MustCompile(`\b(docs/[\w/-]+\.md)\b(?:#([\w-]+))?`)
	noWord  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	span    = regexp.MustCompile("`[^`]*`")

	// number matches a whole number with its unit, and older those that name an earlier version.
	number = regexp.MustCompile(
		`(?i)\b((language|level|version)s?\s+\d+|v?\d+(\.\d+)+( ?%| ±| [µm]?s\b)?)`)
	older = regexp.MustCompile(`(?i)^(levels?\s+\d+|\w+\s+([5-9]|1[01])|v?0\.[1-7](\.\d+)?)$`)
)

// maxTextBytes is the size above which a file is a program or data.
const maxTextBytes = 1 << 20

// frozenPaths begin the paths of files that must not change, and so keep the name that a page had:
// copies of what was released.
var frozenPaths = []string{
	"cli/internal/lab/e2e/testdata/released/",
}

// read returns all text files whose names have a suffix, by their path below the module's root.
func read(t *testing.T, suffix string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && !isSource(path):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !strings.HasSuffix(path, suffix):
			return nil
		}
		if info, err := entry.Info(); err != nil || info.Size() > maxTextBytes {
			return err
		}
		text, err := os.ReadFile(filepath.Join(root, path))
		if utf8.Valid(text) {
			files[path] = string(text)
		}
		return err
	})
	if err != nil || len(files) < 2 {
		t.Fatalf("%d files with the suffix %q, error %v", len(files), suffix, err)
	}
	return files
}

// isSource reports whether a directory belongs to the repository, and not to a tool or a build.
func isSource(dir string) bool {
	name := filepath.Base(dir)
	return dir == "." || dir == ".ci" ||
		!strings.HasPrefix(name, ".") && name != "node_modules" && dir != "dist" && dir != "data"
}

// knownAnchors has the results of anchors, because many links lead to the same page.
var knownAnchors = map[string][]string{}

// anchors returns what links to the headings of a page name behind #, as on GitHub.
func anchors(page string) (names []string) {
	if known, ok := knownAnchors[page]; ok {
		return known
	}
	for _, found := range heading.FindAllStringSubmatch(block.ReplaceAllString(page, ""), -1) {
		name := noWord.ReplaceAllString(strings.ToLower(link.ReplaceAllString(found[1], "]")), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	knownAnchors[page] = names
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

// deadMentions returns the pages and headings that a text names, and that do not exist.
func deadMentions(text string, pages map[string]string) (dead []string) {
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "docs/") {
			continue // the pattern is far slower
		}
		for _, found := range mention.FindAllStringSubmatch(line, -1) {
			page, ok := pages[found[1]]
			if !ok || found[2] != "" && !slices.Contains(anchors(page), found[2]) {
				dead = append(dead, found[0])
			}
		}
	}
	return dead
}

// TestSourcesNamePagesThatExist checks the pages and headings of the manual that any file names: in
// a message, an alert, a comment, a package or the Makefile.
func TestSourcesNamePagesThatExist(t *testing.T) {
	const page = "docs" + "/a/b.md"
	sample := page + ", " + page + "#c-d, " + page + "#e and docs" + "/b.md."
	got := deadMentions(sample, map[string]string{page: "# C d\n"})
	if want := []string{page + "#e", "docs" + "/b.md"}; !slices.Equal(got, want) {
		t.Fatalf("the sample has the dead mentions %q, want %q", got, want)
	}
	pages := read(t, ".md")
	for path, text := range read(t, "") {
		isFrozen := slices.ContainsFunc(frozenPaths, func(p string) bool {
			return strings.HasPrefix(path, p)
		})
		if dead := deadMentions(text, pages); dead != nil && !isFrozen {
			t.Errorf("%s names %q, which the manual lacks", path, dead)
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	pages := read(t, ".md")
	for path := range pages {
		name, isManual := strings.CutPrefix(path, "docs/")
		if isManual && name != "README.md" && !strings.Contains(pages["docs/README.md"], "("+name+")") {
			t.Errorf("docs/README.md lacks a link to %s", name)
		}
	}
}

// olderVersions returns the earlier releases and language versions, and the feature levels, that
// the prose of a page names.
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
	const sample = "Since 0.6, v0.3.1 and 0.1. Language\n6, level 2 or version 10, not version 2, " +
		"0.1 s, 0.3 ms, 0.2%, 0.5 ±9%, 0.25, 10.1, 127.0.0.1 or `0.1`."
	want := []string{"0.6", "v0.3.1", "0.1", "Language\n6", "level 2", "version 10"}
	if got := olderVersions(sample); !slices.Equal(got, want) {
		t.Fatalf("the sample names %q, want %q", got, want)
	}
	exempt := []string{"docs/CHANGELOG.md", "docs/operate/upgrade.md"}
	for path, page := range read(t, ".md") {
		isManual := path == "README.md" || strings.HasPrefix(path, "docs/")
		if !isManual || slices.Contains(exempt, path) || filepath.Dir(path) == "docs/contribute" {
			continue
		}
		if names := olderVersions(page); names != nil {
			t.Errorf("%s names %q; move that to docs/CHANGELOG.md", path, names)
		}
	}
}
