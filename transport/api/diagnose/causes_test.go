package diagnose

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the lists of docs/reference/findings.md")

// subjects are the sections of the page, in order.
var subjects = []subject{
	subjectNodes, subjectMembers, subjectHealing, subjectNetwork, subjectAccess, subjectCapacity,
	subjectDamage, subjectBackups, subjectMachines, subjectScripts, subjectServices, subjectRoutes,
}

// The test of links in core/internal/tidy checks that the pages and their headings exist.
func TestEveryCauseHasASubjectAndAGuide(t *testing.T) {
	for name, c := range causeTable {
		hasSeverity := slices.Contains([]string{Error, errorOrWarning, Warning}, c.severity)
		if !hasSeverity || c.meaning == "" || !slices.Contains(subjects, c.subject) {
			t.Errorf("the cause %s needs a severity, a meaning and a listed subject", name)
		}
		if !strings.HasPrefix(c.page, "docs/") {
			t.Errorf("the cause %s has the page %q, want one below docs/", name, c.page)
		}
	}
}

// TestManualListsAllCauses compares the end of the page with causeTable.
func TestManualListsAllCauses(t *testing.T) {
	const (
		path = "../../../docs/reference/findings.md"
		mark = "<!-- the rest is written by `go generate ./transport/api/diagnose` -->\n"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(page), mark)
	want += mark
	for _, s := range subjects {
		want += fmt.Sprintf("\n## %s\n\n", s) + causeList(s, Error) +
			causeList(s, errorOrWarning) + causeList(s, Warning)
	}
	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is out of date; run go generate ./transport/api/diagnose", path)
	}
}

// causeList returns an item of a list with links to the guides of some causes, or "" for none.
func causeList(s subject, severity string) string {
	var links []string
	for _, name := range slices.Sorted(maps.Keys(causeTable)) {
		if c := causeTable[name]; c.subject == s && c.severity == severity {
			links = append(links, fmt.Sprintf("[`%s`](../%s)", name, strings.TrimPrefix(c.page, "docs/")))
		}
	}
	if links == nil {
		return ""
	}
	return fmt.Sprintf("- **%s:**\n  %s\n", severity, strings.Join(links, ",\n  "))
}

// TestRulesGiveTheDeclaredSeverity reads the calls in which a rule names a severity and a cause.
func TestRulesGiveTheDeclaredSeverity(t *testing.T) {
	files, err := filepath.Glob("*.go")
	var source string
	for _, file := range files {
		if err == nil && !strings.HasSuffix(file, "_test.go") {
			var text []byte
			text, err = os.ReadFile(file)
			source += string(text)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	declared := map[string]cause{} // by the name of the variable
	declaration := regexp.MustCompile(`(\w+) += declareCause\(cause\{\s*name: +"(\w+)"`)
	for _, found := range declaration.FindAllStringSubmatch(source, -1) {
		declared[found[1]] = causeTable[found[2]]
	}
	calls := regexp.MustCompile(`\((Error|Warning), (cause\w+)`).FindAllStringSubmatch(source, -1)
	if len(calls) < len(causeTable)/2 {
		t.Fatalf("got %d calls for %d causes", len(calls), len(causeTable))
	}
	for _, found := range calls {
		if c := declared[found[2]]; !strings.Contains(c.severity, strings.ToLower(found[1])) {
			t.Errorf("%s: a rule gives %s, but the severity is %q", found[2], found[1], c.severity)
		}
	}
}

func TestCauseIsDeclaredOnlyOnce(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a second declaration was accepted")
		}
	}()
	declareCause(causeDown)
}
