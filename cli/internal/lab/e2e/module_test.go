package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestGoGuideWorksWithAClone types the commands of the page on Go, up to the output of its first
// program.
func TestGoGuideWorksWithAClone(t *testing.T) {
	address := ownAddress()
	page := strings.ReplaceAll(readPage(t, "clients/go.md"), "127.0.0.1", address)
	var commands, want string
	for line := range strings.Lines(examplesOf(page, "console")[0]) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			commands += command
		} else {
			want += line
		}
	}
	setUp, program := cutLastLine(commands) // the program runs until it is interrupted
	// A reader starts it once the node answers.
	script := lineByLine(examplesOf(page, "sh")[0]+setUp+"raft-client script show\nmkfifo output") +
		fmt.Sprintf("%s >output &\nhead -n %d output\n", program, strings.Count(want, "\n"))
	if got := outsideTheClone(t, address, script); !strings.HasSuffix(got, "\n"+want) {
		t.Errorf("got\n%s\nwant it to end with\n%s", got, want)
	}
}

// TestEmbeddingGuideWorks types the commands that build, bootstrap, upgrade and restore a program.
func TestEmbeddingGuideWorks(t *testing.T) {
	address := ownAddress()
	hosts := address[:strings.LastIndex(address, ".")+1]
	page := strings.ReplaceAll(readPage(t, "plugins/embedding.md"), "127.0.0.", hosts)
	_, upgrade, _ := strings.Cut(page, "### Add a command")
	line := strings.TrimSpace(examplesOf(upgrade, "go")[0])
	edit := fmt.Sprintf("sed -i '/Commands: map/a %s' main.go\n", line)
	steps := slices.Insert(examplesOf(page, "sh"), 2, edit)
	got := outsideTheClone(t, address, "unset RAFT_BIND\n"+lineByLine(strings.Join(steps, "")))
	if !strings.Contains(got, "visitor 1.") || !strings.HasSuffix(got, "You are visitor 12.\n") {
		t.Errorf("got\n%s\nwant visitor 1 at first, and visitor 12 in the end", got)
	}
}

// examplesOf returns the examples of a page in one language.
func examplesOf(page, language string) (texts []string) {
	example := regexp.MustCompile("(?s)```" + language + "\n(.*?)```")
	for _, found := range example.FindAllStringSubmatch(page, -1) {
		texts = append(texts, found[1])
	}
	return texts
}

// cutLastLine returns all lines but the last, and the last without its end.
func cutLastLine(text string) (before, last string) {
	text = strings.TrimSuffix(text, "\n")
	i := strings.LastIndex(text, "\n") + 1
	return text[:i], text[i:]
}

// lineByLine returns a script that runs each line, and ends at the first that fails.
func lineByLine(lines string) (script string) {
	for line := range strings.Lines(lines) {
		script += strings.TrimSuffix(line, "\n") + "\n(($? == 0)) || exit 1\n"
	}
	return script
}

// outsideTheClone runs a script in a new home directory, where ~/tidelock is this clone, and
// returns its output. Nodes listen on the address. The jobs of the script end with it.
func outsideTheClone(t *testing.T, address, script string) string {
	t.Helper()
	home := t.TempDir()
	clone, err := filepath.Abs(filepath.Dir(manual))
	if err == nil {
		err = os.Symlink(clone, filepath.Join(home, "tidelock"))
	}
	if err != nil {
		t.Fatal(err)
	}
	// Go keeps its settings and caches. The modules of the clone need no database of checksums.
	const begin = `set -m
		trap 'for job in $(jobs -p); do kill -9 -- -$job; done; wait' EXIT
		for name in GOCACHE GOMODCACHE GOPATH GOENV; do export $name="$(go env $name)"; done
		export XDG_CONFIG_HOME=${XDG_CONFIG_HOME:-$HOME/.config} HOME=$PWD
		export GOWORK=off GOSUMDB=off GOFLAGS="$(go env GOFLAGS) -vet=off"
		`
	shell := exec.Command("bash", "-c", begin+script)
	shell.Dir = home
	shell.Env = append(os.Environ(), "PWD="+home, "PATH="+programs.dir+":"+os.Getenv("PATH"),
		"RAFT_BIND="+address, "RAFT_ENDPOINTS="+address+":8101", fmt.Sprint("RAFT_TIMEOUT=", Patience))
	var diagnostics strings.Builder
	shell.Stderr = &diagnostics
	output, err := shell.Output()
	if err != nil {
		t.Fatalf("%v\n%s\n%s", err, output, &diagnostics)
	}
	return string(output)
}
