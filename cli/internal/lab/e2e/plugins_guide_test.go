package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestPluginsOfTheGuideKeepTheirContracts runs the tests that the page on writing plugins shows on
// the plugins that it shows.
func TestPluginsOfTheGuideKeepTheirContracts(t *testing.T) {
	page := readPage(t, "reference/writing-plugins.md")
	for _, name := range []string{"boltstore", "mptcp", "verbs", "luhn"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := regexp.MustCompile("(?s)```go\n((?://[^\n]*\n)?package " + name + "\n.*?)```")
			blocks := source.FindAllStringSubmatch(page, -1)
			if len(blocks) != 2 {
				t.Fatalf("got %d files, want the plugin and its test", len(blocks))
			}
			base := filepath.Join(t.TempDir(), name)
			files := []string{base + ".go", base + "_test.go"}
			for i, file := range files {
				if err := os.WriteFile(file, []byte(blocks[i][1]), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			test := exec.Command("go", "test", "-vet=off", "-timeout=5m", files[0], files[1])
			if output, err := test.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, output)
			}
		})
	}
}
