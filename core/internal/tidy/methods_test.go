package tidy

import (
	"slices"
	"testing"
)

// TestLargeTypesExist finds the lines of largeTypes that checkMethods never reads.
func TestLargeTypesExist(t *testing.T) {
	packages, err := module()
	if err != nil {
		t.Fatal(err)
	}
	for _, large := range largeTypes {
		if !slices.ContainsFunc(packages, func(p *Package) bool {
			return p.Path == large.path && p.methodSets()[large.name] != nil
		}) {
			t.Errorf("%s has no methods of %s: delete its line in large.go, or correct it if the type "+
				"has moved", large.path, large.name)
		}
	}
}
