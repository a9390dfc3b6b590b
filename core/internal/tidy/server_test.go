package tidy

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestEachPartOfANodeHasAnArrow within its folder. TestModule holds the imports to the arrows.
func TestEachPartOfANodeHasAnArrow(t *testing.T) {
	parts, err := fs.Glob(os.DirFS(root), inServer+"*/*")
	if err != nil || len(parts) == 0 {
		t.Fatalf("got %d parts, error %v", len(parts), err)
	}
	for _, part := range parts {
		holds := func(a arrow) bool { return strings.HasPrefix(a.from, inServer) && within(part, a.from) }
		if !slices.ContainsFunc(arrows, holds) {
			t.Errorf("%s needs an arrow in imports.go", part)
		}
	}
}
