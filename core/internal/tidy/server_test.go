package tidy

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestEachPackageOfTheServerHasAnArrow of its own. TestModule holds the imports to the arrows.
func TestEachPackageOfTheServerHasAnArrow(t *testing.T) {
	parts, err := os.ReadDir(filepath.Join(root, inServer))
	if err != nil || len(parts) == 0 {
		t.Fatalf("got %d packages, error %v", len(parts), err)
	}
	for _, p := range parts {
		if !slices.ContainsFunc(arrows, func(a arrow) bool { return a.from == inServer+p.Name() }) {
			t.Errorf("%s%s needs an arrow in imports.go", inServer, p.Name())
		}
	}
}
