package examples

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestGoPageShowsCodeThatRuns checks that each block of Go or Lua in docs/clients/go.md is a part
// of a file that tests run.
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
		read("goclient/shop.lua") + read("stock/main.go") +
		read("../transport/tidelock/example_test.go") + read("../plugins/server/example_test.go"))
	blocks := regexp.MustCompile("(?s)```(?:go|lua)\n(.*?)```").
		FindAllStringSubmatch(read("../docs/clients/go.md"), -1)
	for _, block := range blocks {
		if !strings.Contains(tested, words(block[1])) {
			t.Errorf("no test runs\n%s", block[1])
		}
	}
	if len(blocks) < 5 {
		t.Errorf("found only %d blocks", len(blocks))
	}
}
