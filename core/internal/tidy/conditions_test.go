package tidy

import (
	"fmt"
	"go/token"
	"strconv"
	"strings"
	"testing"
)

// mixedFile has the number of old conditions that mix && and ||, for each package with any.
const mixedFile = "testdata/mixed.txt"

// TestNoNewConditionMixesAndWithOr holds each package to its number, which may only fall.
func TestNoNewConditionMixesAndWithOr(t *testing.T) {
	packages, err := module()
	if err != nil {
		t.Fatal(err)
	}
	allowed := allowedMixes(t)
	for _, p := range packages {
		if problem := compareMixes(p.Path, MixedConditions(p), allowed[p.Path]); problem != "" {
			t.Error(problem)
		}
		delete(allowed, p.Path)
	}
	for path := range allowed {
		t.Errorf("%s lists %s, which is not a package", mixedFile, path)
	}
}

func allowedMixes(t *testing.T) map[string]int {
	allowed := make(map[string]int)
	for line := range strings.Lines(readFile(t, mixedFile)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		path, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, err := strconv.Atoi(number)
		if err != nil {
			t.Fatalf("%s: %v", mixedFile, err)
		}
		allowed[path] = n
	}
	return allowed
}

// compareMixes returns what is wrong with the number of mixed conditions in a package, or "".
func compareMixes(path string, found []token.Position, allowed int) string {
	switch {
	case len(found) < allowed:
		return fmt.Sprintf("lower the number of %s in %s to %d", path, mixedFile, len(found))
	case len(found) > allowed:
		problem := fmt.Sprintf("%s has %d conditions that mix && and ||, want at most %d; "+
			"name the parts of the new one, which is among these:", path, len(found), allowed)
		for _, at := range found {
			problem += fmt.Sprintf("\n%s:%d", at.Filename, at.Line)
		}
		return problem
	}
	return ""
}

func TestMixedConditionsAreCounted(t *testing.T) {
	for expression, want := range map[string]int{
		"a && b && c":                          0,
		"a || !b || c == d":                    0,
		"a && f(b || c)":                       0,
		"a || func() bool { return b && c }()": 0,
		"a && b || c":                          1,
		"a && !(b || c)":                       1,
		"a && b ||\nc && (d || e)":             1,
		"(a && b) != (c || d)":                 1,
		"a && b || f(c && d || e)":             2,
	} {
		for _, file := range []string{"core/x/x.go", "core/x/x_test.go"} {
			p := snippet(t, file, "package x\nvar v = "+expression)
			if got := len(MixedConditions(p)); got != want {
				t.Errorf("%s in %s: got %d, want %d", expression, file, got, want)
			}
		}
	}
}

func TestNumberOfMixedConditionsMayOnlyFall(t *testing.T) {
	found := MixedConditions(snippet(t, "core/x/x.go", "package x\nvar v = a && b || c"))
	for allowed, want := range []string{"among these:\ncore/x/x.go:2", "", "mixed.txt to 1"} {
		got := compareMixes("core/x", found, allowed)
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("with %d allowed: got %q, want the end %q", allowed, got, want)
		}
	}
}
