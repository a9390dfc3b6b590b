package examples

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestGoPageShowsCodeThatRuns checks that each block of Go or Lua on the pages for Go is a part of
// a file that tests run.
func TestGoPageShowsCodeThatRuns(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	tested := words(read("goclient/main.go") + read("goclient/main_test.go") +
		read("goclient/shop.lua") + read("stock/main.go") + read("visits/main.go") +
		read("../transport/tidelock/example_test.go") + read("../plugins/server/example_test.go"))
	_, readme, _ := strings.Cut(read("../README.md"), "## Embed")
	pages := read("../docs/clients/go.md") + read("../docs/plugins/embedding.md") + readme
	blocks := regexp.MustCompile("(?s)```(?:go|lua)\n(.*?)```").FindAllStringSubmatch(pages, -1)
	for _, block := range blocks {
		isAdded := strings.HasPrefix(block[1], `"crowd`) // by TestEmbeddingGuideWorks of package e2e
		if !isAdded && !strings.Contains(tested, words(block[1])) {
			t.Errorf("no test runs\n%s", block[1])
		}
	}
	if len(blocks) < 5 {
		t.Errorf("found only %d blocks", len(blocks))
	}
}
