package examples

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// maxPluginLines bounds the lines of code of a plugin, without its tests and the main package that
// imports it.
const maxPluginLines = 110

// TestModulesOfTheirOwn copies each module to another directory, as a separate project, and runs
// its tests with the conformance suite, and its program, which lists the plugin.
func TestModulesOfTheirOwn(t *testing.T) {
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	for folder, plugin := range map[string]string{
		"pigeon": "transport pigeon", "sqlitestore": "store sqlite", "counter": "machine counter",
	} {
		t.Run(folder, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(folder)); err != nil {
				t.Fatal(err)
			}
			inside := func(words ...string) string {
				t.Helper()
				command := exec.CommandContext(t.Context(), "go", words...)
				command.Dir = dir
				// The other flags stay, so that the build cache has the dependencies.
				command.Env = append(os.Environ(), "GOWORK=off",
					"GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=mod")
				out, err := command.CombinedOutput()
				if err != nil {
					t.Fatalf("go %s: %v\n%s", strings.Join(words, " "), err, out)
				}
				return string(out)
			}
			inside("mod", "edit", "-replace", "github.com/tidelock-raft/tidelock="+root)
			out := inside("test", "-count=1", "-vet=off", "-v", "-run", "Conformance", ".")
			if !strings.Contains(out, "--- PASS: TestConformance") {
				t.Errorf("no conformance suite ran:\n%s", out)
			}
			_, name, _ := strings.Cut(plugin, " ")
			out = inside("run", "./cmd/"+folder, "plugins", "describe", name)
			if !strings.HasPrefix(out, plugin+"\n") {
				t.Errorf("the program does not know %s:\n%s", plugin, out)
			}
			if n := codeLines(t, folder); n > maxPluginLines {
				t.Errorf("%d lines of code, want at most %d", n, maxPluginLines)
			}
		})
	}
}

// codeLines counts the lines of a package that are neither empty nor comments.
func codeLines(t *testing.T, dir string) int {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(source)) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "//") {
				n++
			}
		}
	}
	return n
}
