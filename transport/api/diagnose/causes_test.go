package diagnose

import (
	"os"
	"regexp"
	"testing"
)

// TestManualHasARowForEachCause compares causeTable with the first column of the tables in
// docs/findings.md.
func TestManualHasARowForEachCause(t *testing.T) {
	page, err := os.ReadFile("../../../docs/findings.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]int{}
	for _, cell := range regexp.MustCompile("(?m)^\\| `[^|]+").FindAllString(string(page), -1) {
		for _, name := range regexp.MustCompile(`\w+`).FindAllString(cell, -1) {
			rows[name]++
		}
	}
	for name := range causeTable {
		if rows[name] != 1 {
			t.Errorf("docs/findings.md has %d rows for %s, want 1", rows[name], name)
		}
	}
	for name := range rows {
		if _, ok := causeTable[name]; !ok {
			t.Errorf("docs/findings.md has a row for %s, which no declareCause names", name)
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
