package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestMutantsFitTheSource checks that each file contains the source of its mutants exactly once. A
// change of that source has to update the mutant. Its test must exist, too.
func TestMutantsFitTheSource(t *testing.T) {
	t.Chdir(filepath.Join("..", "..", "..", ".."))
	seen, tests := map[string]bool{}, map[string]string{}
	for _, list := range lists {
		for _, m := range list {
			if _, err := m.sources(); err != nil {
				t.Errorf("%s: %s: %v", m.Name, m.File, err)
			}
			if tests[m.folder()] == "" {
				tests[m.folder()] = testSource(t, m.folder())
			}
			test, _, _ := strings.Cut(m.test(), "/")
			if !strings.Contains(tests[m.folder()], "\nfunc "+test+"(") {
				t.Errorf("%s: %s has no %s", m.Name, m.folder(), test)
			}
			if seen[m.Name] || m.Old == m.New {
				t.Errorf("%s: the name is not unique, or nothing changes", m.Name)
			}
			seen[m.Name] = true
		}
	}
}

// testSource returns the text of all test files in a folder.
func testSource(t *testing.T, folder string) string {
	files, err := filepath.Glob(filepath.Join(folder, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	var all []byte
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	return string(all)
}

// TestStaleMutantsAreReported has mutants whose source occurs once, twice and never.
func TestStaleMutantsAreReported(t *testing.T) {
	writeFiles(t, map[string]string{"source.go": "one two two"})
	for old, want := range map[string]error{"one": nil, "two": errStale, "three": errStale} {
		m := Mutant{File: "source.go", Old: old, New: "none"}
		if _, err := m.sources(); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", old, err, want)
		}
	}
}

func TestCompileErrorsAreReported(t *testing.T) {
	writeFiles(t, map[string]string{"go.mod": "module small\n\ngo 1.26\n", "small.go": small})
	good := []Mutant{
		{Name: "function", File: "small.go", Old: "a + b", New: "a - b"},
		{Name: "constant", File: "small.go", Old: "limit = 1", New: "limit = 2"},
	}
	if err := compile(good); err != nil {
		t.Fatal(err)
	}
	bad := []Mutant{
		{Name: "bad function", File: "small.go", Old: "a + b", New: "a + c"},
		{Name: "bad constant", File: "small.go", Old: "limit = 1", New: "limit = c"},
		{Name: "bad syntax", File: "small.go", Old: "a + b", New: "a +"},
		{Name: "stale", File: "small.go", Old: "a * b"},
	}
	err := compile(slices.Concat(good, bad))
	for _, m := range bad {
		if err == nil || !strings.Contains(err.Error(), m.Name) {
			t.Errorf("got %v, want an error that names %q", err, m.Name)
		}
	}
}

func TestMutantsAreSelectedByNameAndPackage(t *testing.T) {
	all := []Mutant{
		{Name: "a"}, {Name: "b", Package: "core"}, {Name: "c", Parts: "p", Rule: "r"},
		{Name: "d", Parts: "p"},
	}
	for _, c := range []struct{ names, packages, want string }{
		{"", "", "a b c d"}, {"", "lab/whole", "c d"}, {"[ab]", "sim$", "a"}, {"a", "core", ""},
	} {
		got, err := matching(all, c.names, c.packages)
		if namesOf(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, %v", c, namesOf(got), err)
		}
	}
}

func namesOf(mutants []Mutant) string {
	var names []string
	for _, m := range mutants {
		names = append(names, m.Name)
	}
	return strings.Join(names, " ")
}

// writeFiles writes files into a new directory, and makes that the current one.
func writeFiles(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
