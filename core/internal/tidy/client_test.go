package tidy

import (
	"strings"
	"testing"
)

// TestGoClientLinksNoFindings keeps the findings of cluster why, some 2 MB, out of every program
// that uses the Go client. The arrows hold only direct imports.
func TestGoClientLinksNoFindings(t *testing.T) {
	packages, err := module()
	if err != nil {
		t.Fatal(err)
	}
	const findings = "transport/api/diagnose"
	if importChain(packages, "transport/api/httpapi", findings) == "" {
		t.Errorf("found no import of %s even from the HTTP API", findings)
	}
	if chain := importChain(packages, "transport/tidelock", findings); chain != "" {
		t.Errorf("the Go client must not link the findings: %s", chain)
	}
}

// importChain returns a chain of imports that leads from one package to another, or "".
func importChain(packages []*Package, from, to string) string {
	imported := make(map[string][]string)
	for _, p := range packages {
		for _, f := range p.code() {
			for _, spec := range f.Syntax.Imports {
				if path, ok := strings.CutPrefix(importPath(spec), Module+"/"); ok {
					imported[p.Path] = append(imported[p.Path], path)
				}
			}
		}
	}
	chains := map[string]string{from: from}
	for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
		for _, next := range imported[queue[0]] {
			if chains[next] == "" {
				chains[next] = chains[queue[0]] + " imports " + next
				queue = append(queue, next)
			}
		}
	}
	return chains[to]
}
